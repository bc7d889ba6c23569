#!/bin/bash
# A fake systemctl for tests: keeps the ExecStart program of a Berth unit running, with the flags from its file.
# UNIT_DIRECTORY is the directory of the units, and UNIT_STATE a directory for runtime state.
set -eu
verb=$1
shift
now=
if [ "${1-}" = --now ]; then
  now=yes
  shift
fi
unit=${1-}
file=$UNIT_DIRECTORY/$unit
state=$UNIT_STATE/$unit

stop() {
  rm -f "$state.wanted"
  [ -e "$state.pid" ] || return 0
  pid=$(cat "$state.pid")
  kill "$pid" 2>/dev/null || true
  while kill -0 "$pid" 2>/dev/null; do sleep 0.05; done
  rm -f "$state.pid"
}

keep_running() {
  set -a
  # The file names the latest start, so that the loop of an earlier one ends.
  while [ "$(cat "$state.wanted" 2>/dev/null)" = $$ ]; do
    . "$(sed -n 's/^EnvironmentFile=//p' "$file")"
    eval "exec $(sed -n 's/^ExecStart=//p' "$file")" &
    echo $! >"$state.pid"
    wait $! || true
    sleep 0.2
  done
}

case $verb in
  daemon-reload | enable | show) ;;
  cat) cat "$file" ;;
  is-active) kill -0 "$(cat "$state.pid" 2>/dev/null)" 2>/dev/null ;;
  restart)
    stop
    mkdir -p "$UNIT_STATE"
    echo $$ >"$state.wanted"
    keep_running </dev/null >>"$state.log" 2>&1 &
    disown
    ;;
  disable) [ -z "$now" ] || stop ;;
  *) echo "unsupported by the fake systemctl: $verb" >&2 && exit 1 ;;
esac
