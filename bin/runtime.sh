# Every command in this folder sets $self, its path without symbolic links, and sources this file, which sets:
#   $root              the folder of this clone
#   $node, $node_flags the pinned Node.js and its options
#   $VIVARIUM_SERVERS  the folder with the bundled programs; empty if they are out of date
root=${self%/bin/*}
node=$root/node_modules/node/bin/node
if [ ! -x "$node" ]; then
  echo "Vivarium is not installed yet. Run this first: cd \"$root\" && npm run setup" >&2
  exit 1
fi
# Limits the heap for new objects to 4 MB instead of 16: as fast for these servers, and an idle cluster needs a third less memory.
node_flags='--max-semi-space-size=4'
# Asks the system for huge pages, which makes reading from a large tree of znodes cheaper.
tunables=glibc.malloc.hugetlb=1
# The ten processes of a local cluster favor memory instead: they use small pages, and all threads of a process share one malloc arena.
case ${self##*/}:${1-} in vivarium:up) tunables=glibc.malloc.arena_max=1 ;; esac
GLIBC_TUNABLES=$tunables${GLIBC_TUNABLES:+:$GLIBC_TUNABLES}
export GLIBC_TUNABLES
# Caches compiled code between runs: commands start three times as fast.
NODE_COMPILE_CACHE=${NODE_COMPILE_CACHE:-$root/node_modules/.cache/compiled}
export NODE_COMPILE_CACHE

# If a source file is newer than the bundles, or there are none, the programs run from their sources.
VIVARIUM_SERVERS=$root/node_modules/.cache/servers
if [ -n "$(find "$root"/packages/*/src -newer "$VIVARIUM_SERVERS/.bundled-from" -print -quit 2>&1)" ]; then
  VIVARIUM_SERVERS=
fi
export VIVARIUM_SERVERS

# Node forgets that `nohup` told it to ignore the end of the terminal (signal 1), so the servers are told here. Only Linux knows.
if [ -r /proc/self/status ]; then
  while read -r key value; do
    case $key$value in SigIgn:*[13579bdf]) export VIVARIUM_NOHUP=true ;; esac
  done </proc/self/status
fi

# start_server PACKAGE COMMAND ARGUMENT...
# Replaces this shell by the server of PACKAGE. `vivarium COMMAND` does the same, but starts more slowly, so it gets only the rarer cases:
# the help, a start in the background, and log files.
start_server() {
  package=$1 command=$2
  shift 2
  case ${1:---help}:${LOG_DIR:+files} in -h:* | --help:* | -daemon:* | *:files)
    export LOG_DIR="${LOG_DIR:-$root/logs}"
    exec "$root/bin/vivarium" "$command" "$@"
    ;;
  esac
  main=$root/packages/$package/src/main.ts
  if [ -n "$VIVARIUM_SERVERS" ] && [ -f "$VIVARIUM_SERVERS/$package.mjs" ]; then
    main=$VIVARIUM_SERVERS/$package.mjs
  fi
  exec "$node" $node_flags "$main" "$@"
}

# stop_servers PACKAGE TITLE ARGUMENT...
# Signals this user's servers of one kind, from any clone. Only a file that Node runs counts, not one that an editor has open.
stop_servers() {
  server="(^|[ /])node( --[^ ]+| file:[^ ]+)+ (/.*/|[^ ]*)(packages/$1/src/main[.]ts|servers/$1[.]mjs) "
  # Without -ww, ps cuts its lines to the width of the terminal.
  pids=$(ps -ww -u "$(id -u)" -o pid= -o args= | server=$server awk '$0 ~ ENVIRON["server"] { print $1 }')
  # Arguments may narrow or prevent the stop, so the full command decides which of these servers get the signal.
  if [ $# -gt 2 ]; then
    command=$2-server-stop
    shift 2
    export VIVARIUM_SERVER_PIDS="$pids"
    exec "$root/bin/vivarium" "$command" "$@"
  fi
  if [ -z "$pids" ]; then
    echo "No $2 server to stop"
    exit 1
  fi
  kill -s "${SIGNAL:-TERM}" $pids
}
