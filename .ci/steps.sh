# Helpers for .ci/run: steps with deadlines, and cleanup of everything that the steps started.

# Reports of the steps, read by summary.mjs.
work="$(mktemp -d)"
# Name prefix of every container, volume and network of this run.
containers="ottla-ci-$$"
started_docker=""
# CI must end within 45 minutes.
LIMIT_SECONDS=$((44 * 60))
# The functions that run in the background, by process id.
declare -A background=()

# run SECONDS COMMAND...: runs the command in its own process group, and kills what it leaves behind.
run() {
  local seconds="$1" began="$SECONDS" status=0 group
  shift
  echo "== $*"
  setsid timeout --kill-after=10 "$seconds" "$@" &
  group=$!
  touch "$work/group.$group"
  wait "$group" || status=$?
  kill -KILL -- "-$group" 2>/dev/null || true
  rm -f "$work/group.$group"
  echo "== exit code $status after $((SECONDS - began)) s"
  printf '%5d s  %.90s\n' "$((SECONDS - began))" "$*" >>"$work/times"
  return "$status"
}

# Like `run`. A failure is recorded and fails CI at the end.
step() { run "$@" || echo "${*:2}" >>"$work/failed"; }

# Like `run`. A failure is only reported.
optional() { run "$@" || echo "optional step failed: ${*:2}" >>"$work/warnings"; }

# Like `step`, but it ends when CI's time is up, which is only reported.
while_time_lasts() {
  local left=$((LIMIT_SECONDS - SECONDS)) status=124
  if ((left > 0)); then run "$left" "$@" && return || status=$?; fi
  if ((SECONDS >= LIMIT_SECONDS && (status == 124 || status == 137))); then
    echo "no time was left to finish: $*" >>"$work/warnings"
  else
    echo "$*" >>"$work/failed"
  fi
}

# Runs a function beside the steps that follow. `wait_for_background` prints its output.
in_background() {
  "$1" >"$work/$1.log" 2>&1 &
  background[$!]="$1"
}

wait_for_background() {
  for pid in "${!background[@]}"; do
    wait "$pid" || echo "${background[$pid]}" >>"$work/failed"
    cat "$work/${background[$pid]}.log"
  done
  background=()
}

remove_containers() {
  local ours=(--quiet --filter "name=$containers")
  docker ps --all "${ours[@]}" | xargs --no-run-if-empty docker rm --force --volumes
  docker volume ls "${ours[@]}" | xargs --no-run-if-empty docker volume rm --force
  docker network ls "${ours[@]}" | xargs --no-run-if-empty docker network rm
}

stop_docker() {
  local pid
  pid="$(cat /var/run/docker.pid)" && kill "$pid" || return 0
  for _ in $(seq 60); do
    kill -0 "$pid" || return 0
    sleep 0.5
  done
}

# Prints nothing, so that the summary stays the last line.
cleanup() {
  set +e
  for pid in "${!background[@]}"; do kill "$pid"; done
  for file in "$work"/group.*; do
    if [[ -e "$file" ]]; then kill -- "-${file##*.}"; fi
  done
  remove_containers
  if [[ -n "$started_docker" ]]; then stop_docker; fi
  rm -rf "$work"
} >/dev/null 2>&1
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
