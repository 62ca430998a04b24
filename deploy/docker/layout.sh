# Gives the image the paths of the images of Apache, Bitnami, Confluent and Docker, which Compose files name in commands and volumes.
set -eu

# Tools. Login shells replace the PATH, so /usr/bin has them too.
for tool in /opt/vivarium/bin/*; do ln -s /opt/vivarium/bin/vivarium "/usr/bin/${tool##*/}"; done
for home in /opt/kafka /opt/bitnami/kafka /opt/bitnami/zookeeper; do
  mkdir -p $home
  ln -s /opt/vivarium/bin $home/bin
done

# Scripts that start the server.
for script in /etc/confluent/docker/run /etc/kafka/docker/run /docker-entrypoint.sh /entrypoint.sh /run.sh \
  /opt/bitnami/scripts/kafka/entrypoint.sh /opt/bitnami/scripts/kafka/run.sh \
  /opt/bitnami/scripts/zookeeper/entrypoint.sh /opt/bitnami/scripts/zookeeper/run.sh; do
  mkdir -p "$(dirname $script)"
  ln -s /opt/vivarium/bin/vivarium $script
done

# Testcontainers edits and runs the steps of Confluent's start script one by one. Here `launch` does all the work, including the
# formatting of the storage, which they append to `configure`.
steps=/etc/confluent/docker
ln -s /opt/vivarium/bin/vivarium $steps/launch
touch $steps/bash-config
for step in configure ensure; do printf '#!/bin/sh\nexit 0\n' >$steps/$step; done
chown node:root $steps $steps/configure $steps/ensure
chmod 775 $steps $steps/configure $steps/ensure

# Data and configuration. A user with another id is in group 0.
install -d -o node -g root -m 775 /var/lib/vivarium /data /datalog /conf /bitnami /bitnami/kafka /bitnami/zookeeper \
  /var/lib/kafka /var/lib/kafka/data /var/lib/zookeeper /var/lib/zookeeper/data /var/lib/zookeeper/log \
  /etc/kafka /etc/kafka/secrets /opt/kafka/config /opt/bitnami/kafka/config /opt/bitnami/zookeeper/conf

# The working directory is writable, as in Confluent's image, because Testcontainers creates files there. Health checks that were
# written for other images call tools as bin/NAME.
install -d -o node -g root -m 775 /home/appuser
ln -s /usr/bin /home/appuser/bin
