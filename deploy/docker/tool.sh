#!/bin/sh
# The `vivarium` command of the image. Links to it under other names, such as kafka-topics.sh, run the tool of that name.
start='node --max-semi-space-size=4 /opt/vivarium/start.mjs'
name=$(basename "$0" .sh)
case $0 in
*/kafka/docker/run | */kafka/run.sh) exec $start broker ;;
*/zookeeper/run.sh) exec $start zookeeper ;;
esac
# Testcontainers starts a ZooKeeper server in the broker's container. Port 8080 belongs to the broker there, so the AdminServer is off
# unless the server's own settings enable it.
if [ "$name" = zookeeper-server-start ] && [ -n "${KAFKA_ZOOKEEPER_CONNECT:-${KAFKA_CFG_ZOOKEEPER_CONNECT:-}}" ]; then
  export KAFKA_OPTS="-Dzookeeper.admin.enableServer=false ${KAFKA_OPTS:-}"
fi
case $name in
run | launch | entrypoint | docker-entrypoint) exec $start "$@" ;;
zkServer | cub | task) exec $start "$name" "$@" ;;
vivarium) ;;
*) set -- "$name" "$@" ;;
esac
# A server that listens on `localhost` must bind 127.0.0.1, because clients without an IPv6 network do not try ::1.
export NODE_OPTIONS="--dns-result-order=ipv4first ${NODE_OPTIONS:-}"
exec node /opt/vivarium/node_modules/.bin/vivarium "$@"
