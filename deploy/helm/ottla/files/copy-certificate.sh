set -eu
copy() {
  from=$(readlink -f /secrets/..data)/$POD_NAME
  [ "$from" != "${copied:-}" ] || return 0
  for file in ca.crt tls.crt tls.key; do
    [ -s "$from/$file" ] || { echo "the Secret of $POD_NAME is missing or has no $file"; return 1; }
  done
  to=$(mktemp -d -p /tls) && cp "$from"/* "$to" && ln -sfn "${to##*/}" /tls/next &&
    mv -T /tls/next /tls/current && copied=$from &&
    find /tls -mindepth 1 -maxdepth 1 -type d ! -path "$to" -exec rm -r {} +
}
if [ "$1" = once ]; then copy; exit; fi
trap exit TERM
while :; do copy || true; sleep 5 & wait; done
