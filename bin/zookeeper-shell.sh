#!/bin/sh
# Kafka's name for zkCli.sh: zookeeper-shell.sh host:port [command]
if [ $# -lt 1 ]; then
  echo "USAGE: $0 host:port[,host:port…][/chroot] [command [arguments]]" >&2
  exit 1
fi
exec "$(dirname "$(readlink -f "$0")")/vivarium" zookeeper-shell "$@"
