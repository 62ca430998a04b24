# Builds an image with all servers and tools. In the root of a clone:
#   docker build --file deploy/docker/Dockerfile --tag vivarium .
# BASE is a Debian with Node, npm and the user `node`.
ARG BASE=node:26.10.0-slim

FROM $BASE AS build
WORKDIR /source
COPY . .
RUN npm run build \
 && mkdir /opt/vivarium && cd /opt/vivarium \
 && npm init --yes >/dev/null && npm install --omit=dev --no-audit --no-fund /source/dist/*.tgz @aws-sdk/client-s3@3 \
 && cp /source/deploy/docker/start.mjs . \
 && mkdir bin && cp /source/deploy/docker/tool.sh bin/vivarium \
 && for script in $(cd /source/bin && ls kafka-* zk* zookeeper-*); do ln -s vivarium bin/$script && ln -s vivarium bin/${script%.sh}; done

FROM $BASE
ENV NODE_ENV=production PATH=/opt/vivarium/bin:$PATH
# The usual health checks call nc and curl. The folders are where the images of Apache, Bitnami and Confluent have tools and data.
RUN apt-get update && apt-get install --yes --no-install-recommends netcat-openbsd curl libgssapi-krb5-2 && rm -rf /var/lib/apt/lists/* \
 && mkdir -p /opt/kafka /opt/bitnami/kafka && ln -s /opt/vivarium/bin /opt/kafka/bin && ln -s /opt/vivarium/bin /opt/bitnami/kafka/bin \
 && install -d -o node -g node /var/lib/vivarium /data /datalog /bitnami /bitnami/kafka /bitnami/zookeeper \
    /var/lib/kafka /var/lib/kafka/data /var/lib/zookeeper /var/lib/zookeeper/data /var/lib/zookeeper/log
COPY --from=build /opt/vivarium /opt/vivarium
USER node
VOLUME /var/lib/vivarium
# 2181: ZooKeeper server, 9092: broker, 8081: schema registry, 8080: dashboard, or the metrics and health of a server
EXPOSE 2181 8080 8081 9092
ENTRYPOINT ["node", "--max-semi-space-size=4", "/opt/vivarium/start.mjs"]
# The base image's command would count as a role.
CMD []
