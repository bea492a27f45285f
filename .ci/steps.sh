# Helpers for .ci/run: steps with deadlines, and cleanup of everything that the steps started.

# Reports of the steps, read by summary.mjs.
work="$(mktemp -d)"
# Name prefix of every container, volume and network of this run.
containers="ottla-ci-$$"
# `on_idle_cores` sets these: a prefix for each command, and the time that it may wait for a core.
launcher=(env)
waiting_seconds=0
# The output of a lane is printed at its end, but its failures go here at once.
exec 3>&1

# run SECONDS COMMAND...: runs the command in its own process group, and kills what it leaves behind.
# A failure is recorded, and fails CI at the end.
run() {
  local seconds="$(($1 + waiting_seconds))" began="$SECONDS" status=0 group
  shift
  echo "== $*"
  setsid timeout --kill-after=10 "$seconds" "${launcher[@]}" "$@" 3>&- &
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
    echo "== FAILED $step: $*${lane:+ (output: $work/$lane.log)}" >&3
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

# in_background LANE NAME...: runs steps beside those that follow. `wait_for LANE` prints their output.
in_background() {
  local lane="$1"
  steps "${@:2}" >"$work/$1.log" 2>&1 &
  echo "$!" >"$work/lane.$1"
}

wait_for() {
  wait "$(<"$work/lane.$1")" || echo "the steps of the $1 lane ended early" >>"$work/failed"
  rm "$work/lane.$1"
  cat "$work/$1.log"
}

two_at_a_time() {
  in_background second "$@"
  steps "$@"
  wait_for second
}

# Linux shares the CPU between sessions before it looks at a process's priority. `run` gives each
# command its own session, so that session needs the lowest priority too.
on_idle_cores() {
  local lower='[ ! -e /proc/self/autogroup ] || echo 19 >/proc/self/autogroup; exec "$@"'
  local launcher=(sh -c "$lower" sh chrt --idle 0) waiting_seconds=3600
  in_background idle "$@"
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
  for file in "$work"/lane.*; do
    if [[ -e "$file" ]]; then kill "$(<"$file")"; fi
  done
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
