# Helpers for .ci/run: steps with deadlines, and cleanup of everything that the steps started.

# Reports of the steps, read by summary.mjs.
work="$(mktemp -d)"
# Name prefix of every container, volume and network of this run.
containers="ottla-ci-$$"
# The process id of the steps that run in the background.
background=""

# run SECONDS COMMAND...: runs the command in its own process group, and kills what it leaves behind.
# A failure is recorded, and fails CI at the end.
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
  if ((status == 0)); then
    echo "$step: $*" >>"$work/passed"
  else
    echo "$step: exit code $status from $*" >>"$work/failed"
  fi
}

# steps NAME...: runs the function `step_NAME` for each name, unless that step has already started.
# Two calls with the same names therefore share the work.
steps() {
  local step began
  for step in "$@"; do
    mkdir "$work/started.$step" 2>/dev/null || continue
    began="$SECONDS"
    "step_$step"
    printf '%5d s  %s\n' "$((SECONDS - began))" "$step" >>"$work/times"
  done
}

# Runs steps beside those that follow. `wait_for_background` prints their output.
in_background() {
  steps "$@" >"$work/background.log" 2>&1 &
  background=$!
}

wait_for_background() {
  wait "$background" || echo "the background steps ended early" >>"$work/failed"
  background=""
  cat "$work/background.log"
}

two_at_a_time() {
  in_background "$@"
  steps "$@"
  wait_for_background
}

# Prints the times and the summary, and exits with the result.
finish() {
  cat "$work/times"
  printf '%5d s  in total\n' "$SECONDS"
  node .ci/summary.mjs "$work"
  exit
}

finish_if_failed() { if [[ -e "$work/failed" ]]; then finish; fi; }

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
  if [[ -n "$background" ]]; then kill "$background"; fi
  for file in "$work"/group.*; do
    if [[ -e "$file" ]]; then kill -- "-${file##*.}"; fi
  done
  remove_containers
  if [[ -e "$work/own-docker" ]]; then stop_docker; fi
  rm -rf "$work"
} >/dev/null 2>&1
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
