# Produces the record $2 to the broker at $1, and prints the record that it then consumes.
set -e
echo "$2" | kcat -b "$1" -X broker.address.family=v4 -m 60 -P -t modes
kcat -b "$1" -X broker.address.family=v4 -m 60 -C -t modes -c 1
