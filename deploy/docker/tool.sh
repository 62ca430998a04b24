#!/bin/sh
# The `vivarium` command of the image. Links to it under the names of Apache's tools, such as kafka-topics.sh, run those tools.
name=$(basename "$0" .sh)
[ "$name" = vivarium ] || set -- "$name" "$@"
exec node /opt/vivarium/node_modules/.bin/vivarium "$@"
