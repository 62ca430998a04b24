#!/bin/sh
# The `vivarium` command of the image. Links to it under other names, such as kafka-topics.sh, run the tool of that name.
start='node --max-semi-space-size=4 /opt/vivarium/start.mjs'
name=$(basename "$0" .sh)
case $0 in
*/kafka/docker/run | */kafka/run.sh) exec $start broker ;;
*/zookeeper/run.sh) exec $start zookeeper ;;
esac
case $name in
run | launch | entrypoint | docker-entrypoint) exec $start "$@" ;;
zkServer | cub) exec $start "$name" "$@" ;;
vivarium) ;;
*) set -- "$name" "$@" ;;
esac
exec node /opt/vivarium/node_modules/.bin/vivarium "$@"
