# Produces the record $2 to the broker at $1, and prints the record that it then consumes.
set -e
# Testcontainers for Node returns before the broker listens. Kafka clients retry, but kcat does not.
timeout 300 sh -c 'until kcat -b "$0" -X broker.address.family=v4 -L >/dev/null 2>&1; do sleep 1; done' "$1"
echo "$2" | kcat -b "$1" -X broker.address.family=v4 -m 60 -P -t modes
kcat -b "$1" -X broker.address.family=v4 -m 60 -C -t modes -c 1
