# Helpers for .ci/run: steps with deadlines, a record of those that passed, and cleanup of everything
# that the steps started. The caller defines `short_list`, `full_list`, `SETUP` and each `step_NAME`.

work="$(mktemp -d)"
# One folder for each step that has started, with the reports that summary.mjs reads.
results="$work/results"
mkdir "$results"
# With --all: the hash of the working tree, and the folder that keeps the results of passed steps.
tree=
saved=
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
    echo "$step: $*" >>"$results/$step/passed"
  else
    echo "$step: exit code $status from $*" >>"$results/$step/failed"
    echo "== FAILED $step: $*${lane:+ (output: $work/$lane.log)}" >&3
  fi
}

# steps NAME...: runs the function `step_NAME` for each name, unless that step has already started.
# Two calls with the same names therefore share the work.
steps() {
  local step began
  for step in "$@"; do
    mkdir "$results/$step" 2>/dev/null || continue
    began="$SECONDS"
    "step_$step"
    printf '%5d s  %s\n' "$((SECONDS - began))" "$step" | tee -a "$work/times" >"$results/$step/time"
    if [[ -n "$saved" && " ${SETUP[*]} " != *" $step "* ]] && has_passed "$step"; then save; fi
  done
}

has_passed() { node .ci/summary.mjs "$results/$1" >/dev/null; }

# needs NAME...: runs these steps unless they have run. The calling step fails if one of them failed.
# It does not wait for a step in another lane, so a list names them on an earlier line than the caller.
needs() {
  local name
  for name in "$@"; do
    steps "$name"
    if [[ -e "$results/$name/failed" ]]; then
      echo "$step: it needs $name, which failed" >>"$results/$step/failed"
    fi
  done
}

# Covers every file that git does not ignore, committed or not.
hash_tree() (
  export GIT_INDEX_FILE="$work/index.$BASHPID"
  cp -p "$(git rev-parse --git-dir)/index" "$GIT_INDEX_FILE"
  git add --all && git write-tree
)

save() {
  if [[ "$(hash_tree)" != "$tree" ]]; then
    echo "== Files have changed since this run began, so a later run repeats $step." >&3
    return
  fi
  # The folder gets its name last, so that a partial copy never counts.
  rm -rf "$saved/.$step"
  cp -r "$results/$step" "$saved/.$step"
  mv "$saved/.$step" "$saved/$step"
}

# Takes over the results of the steps that an earlier run passed on the same tree.
continue_earlier_run() {
  local store folder names=()
  store="$(git rev-parse --absolute-git-dir)/ci"
  tree="$(hash_tree)"
  saved="$store/$tree"
  if [[ -d "$store" && ! -d "$saved" ]]; then
    echo "== Files have changed since the unfinished run, so this run starts again."
    rm -rf "$store"
  fi
  mkdir -p "$saved"
  for folder in "$saved"/*; do
    [[ -d "$folder" ]] || continue
    cp -r "$folder" "$results"
    echo "$(<"$folder/time") (earlier run)" >>"$work/times"
    names+=("${folder##*/}")
  done
  if ((${#names[@]} > 0)); then
    echo "== Continuing. These steps passed on the same files, and count without running again: ${names[*]}"
  fi
  echo "== If this run is interrupted or fails, the same command continues it. To start again, remove $store."
}

stop_at_failure() {
  local name
  for name in "$@"; do
    steps "$name"
    if [[ -e "$results/$name/failed" ]]; then finish; fi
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
  node .ci/summary.mjs "$work" "$results"/* || exit
  # After a run that passed, nothing is left to continue.
  if [[ -n "$saved" ]]; then rm -rf "${saved%/*}"; fi
  exit
}

usage() {
  echo "Usage: .ci/run [--all | STEP...]"
  echo "Steps:" $(compgen -A function step_ | cut -d _ -f 2-)
}

main() {
  local name
  case "$*" in
    "") short_list ;;
    --all) continue_earlier_run; full_list ;;
    --help) usage; exit ;;
    *)
      for name in "$@"; do
        if ! declare -F "step_$name" >/dev/null; then
          { echo "There is no step \"$name\"."; usage; } >&2
          exit 2
        fi
      done
      [[ -d node_modules ]] || stop_at_failure install
      steps "$@"
      ;;
  esac
  finish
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

# stop_group ID: a command gets ten seconds to remove what it has made.
stop_group() {
  kill -- "-$1" || return 0
  for _ in $(seq 50); do
    kill -0 -- "-$1" || return 0
    sleep 0.2
  done
  kill -KILL -- "-$1"
}

# Prints nothing, so that the summary stays the last line.
cleanup() {
  set +e
  for file in "$work"/lane.*; do
    if [[ -e "$file" ]]; then kill "$(<"$file")"; fi
  done
  for file in "$work"/group.*; do
    if [[ -e "$file" ]]; then stop_group "${file##*.}"; fi
  done
  remove_containers
  if [[ -e "$work/own-docker" ]]; then stop_docker; fi
  rm -rf "$work"
} >/dev/null 2>&1
trap cleanup EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM
