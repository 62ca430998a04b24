# Builds an image with all servers and tools. In the root of a clone:
#   docker build --file deploy/docker/Dockerfile --tag vivarium .
# BASE is a Debian with Node, npm and the user `node`, whose id is 1000.
ARG BASE=node:26.15.1-slim

FROM $BASE AS build
WORKDIR /source
COPY . .
RUN npm run setup && npm pack \
 && mkdir /opt/vivarium && cd /opt/vivarium \
 && npm init --yes >/dev/null && npm install --omit=dev --no-audit --no-fund /source/vivarium-*.tgz @aws-sdk/client-s3@3 aws-msk-iam-sasl-signer-js@1 \
 && ln -s node_modules/vivarium/lib/container/main.js start.mjs && cp /source/deploy/docker/layout.sh . \
 && mkdir bin && cp /source/deploy/docker/tool.sh bin/vivarium \
 && for script in $(cd /source/bin && ls kafka-* zk* zookeeper-* schema-*) cub task; do ln -s vivarium bin/$script && ln -sf vivarium bin/${script%.sh}; done

FROM $BASE
ENV NODE_ENV=production PATH=/opt/vivarium/bin:$PATH
# The usual health checks call nc, curl or wget. Kerberos needs the library.
RUN apt-get update && apt-get install --yes --no-install-recommends netcat-openbsd curl wget libgssapi-krb5-2 tini && rm -rf /var/lib/apt/lists/*
COPY --from=build /opt/vivarium /opt/vivarium
RUN sh /opt/vivarium/layout.sh
# This is the user `node`. Kubernetes can verify `runAsNonRoot` only for a numeric id.
USER 1000
WORKDIR /home/appuser
VOLUME /var/lib/vivarium
# 2181: ZooKeeper server, 9092: broker, 8081: schema registry, 8080: dashboard, or the metrics and health of a server
EXPOSE 2181 8080 8081 9092
# Linux drops the signals for which PID 1 has no handler. As PID 1, Node would miss a SIGTERM that arrives while it starts.
ENTRYPOINT ["tini", "-s", "--", "node", "--max-semi-space-size=4", "/opt/vivarium/start.mjs"]
# The base image's command would count as a role.
CMD []
