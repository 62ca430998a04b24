# A ZooKeeper server, a broker, a schema registry, the monitor and the dashboard on one machine. In the root of a clone:
#   docker compose --file deploy/docker/compose.yaml up
# Programs on this machine connect to localhost:9092, other containers to broker:19092; the schema registry is at http://localhost:8081
# and http://registry:8081. The dashboard is at http://localhost:8080; `docker compose exec dashboard cat /var/lib/vivarium/dashboard-token` prints its token.
# Alerts go to the receivers in config/alerts.json, which docs/guides/notifications.md describes.
name: vivarium

x-server: &server
  image: vivarium
  # The service `zookeeper` builds the image. A registry may have a stranger's of this name.
  pull_policy: never
  # Also after a restart of the machine.
  restart: unless-stopped
  stop_grace_period: 1m
# Needed once the servers have credentials; see docs/guides/logs.md.
x-secret: &secret
  VIVARIUM_MONITOR_SECRET: ${VIVARIUM_MONITOR_SECRET:-}
x-log: &log
  <<: *secret
  VIVARIUM_LOG_LISTEN: ":9181"
x-cluster: &cluster
  <<: *secret
  ZOOKEEPER_SERVERS: zookeeper:2181
  BOOTSTRAP_SERVERS: broker:19092
x-ready: &ready
  test: [CMD, curl, --fail, --silent, --noproxy, "*", "http://127.0.0.1:8080/ready"]
  interval: 5s
  start_period: 1m

services:
  zookeeper:
    <<: *server
    build: { context: ../.., dockerfile: deploy/docker/Dockerfile }
    command: zookeeper
    healthcheck: *ready
    volumes: [zookeeper:/var/lib/vivarium]
    environment: *log
  broker:
    <<: *server
    command: broker
    # A broker that is killed before it has closed its logs checks all of them at its next start.
    stop_grace_period: 30m
    healthcheck: *ready
    depends_on: { zookeeper: { condition: service_healthy } }
    ports: ["127.0.0.1:9092:9092"]
    volumes: [broker:/var/lib/vivarium]
    environment:
      <<: *log
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_LISTENERS: INTERNAL://:19092,PLAINTEXT://:9092
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker:19092,PLAINTEXT://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_VIVARIUM_DELETED_TOPIC_RETENTION_MS: 86400000
  registry:
    <<: *server
    command: registry
    healthcheck:
      <<: *ready
      # Any answer counts, also a demand to log in: the registry listens only after it has read all schemas.
      test: [CMD, curl, --silent, --output, /dev/null, --noproxy, "*", "http://127.0.0.1:8081/schemas/types"]
    depends_on: { broker: { condition: service_healthy } }
    ports: ["127.0.0.1:8081:8081"]
    environment:
      SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: broker:19092
      SCHEMA_REGISTRY_HOST_NAME: registry
  monitor:
    <<: *server
    # It does not wait for the servers, so that it can report why they fail to start.
    command: monitor
    healthcheck:
      <<: *ready
      test: [CMD, curl, --fail, --silent, --noproxy, "*", "http://127.0.0.1:9080/ready"]
    volumes: [monitor:/var/lib/vivarium, ../../config:/etc/vivarium:ro]
    environment:
      <<: *cluster
      BROKER_METRICS: 0=http://broker:8080/metrics
      ZOOKEEPER_LOGS: zookeeper:9181
      BROKER_LOGS: 0=broker:9181
      SCHEMA_REGISTRY: http://registry:8081
  dashboard:
    <<: *server
    command: dashboard
    healthcheck:
      <<: *ready
      test: [CMD, curl, --silent, --output, /dev/null, --noproxy, "*", "http://127.0.0.1:8080/"]
    depends_on: { broker: { condition: service_healthy } }
    ports: ["127.0.0.1:8080:8080"]
    volumes: [dashboard:/var/lib/vivarium]
    environment:
      <<: *cluster
      MONITOR_URL: http://monitor:9080
      SCHEMA_REGISTRY: http://registry:8081

volumes: { zookeeper, broker, monitor, dashboard }
