#!/bin/sh
# Stops the brokers of this user on this machine gracefully, all or those that the arguments select, like Apache's script of this name.
self=$(readlink -f "$0")
. "${self%/*}/runtime.sh"
stop_servers broker kafka "$@"
