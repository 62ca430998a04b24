#!/bin/sh
# Stops all ZooKeeper servers of this user on this machine gracefully, like Apache's script of this name.
self=$(readlink -f "$0")
. "${self%/*}/runtime.sh"
stop_servers zookeeper-server zookeeper "$@"
