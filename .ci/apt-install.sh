# `apt-install.sh [OPTION] PACKAGE...` installs Debian packages that are missing, and starts none of their services.
set -euo pipefail

if states="$(dpkg-query --show --showformat='${db:Status-Status}\n' ${*##--*} 2>/dev/null)" &&
  ! grep --quiet --invert-match --line-regexp installed <<<"$states"; then
  exit
fi

policy=/usr/sbin/policy-rc.d
if [[ ! -e "$policy" ]]; then
  trap 'rm -f "$policy"' EXIT
  printf '#!/bin/sh\nexit 101\n' >"$policy"
  chmod +x "$policy"
fi

export DEBIAN_FRONTEND=noninteractive
apt=(apt-get -qq -o Acquire::Retries=3 -o DPkg::Lock::Timeout=120)
# apt-get refuses to work after an installation that was interrupted.
dpkg --configure --pending
"${apt[@]}" update
"${apt[@]}" install --yes "$@" >/dev/null
