# Rules for Prometheus's JMX exporter on Apache's brokers, which give the metrics the names that the monitor reads:
#   KAFKA_OPTS=-javaagent:jmx_prometheus_javaagent.jar=7071:jmx-exporter.yaml bin/kafka-server-start.sh server.properties
#   vivarium watch --bootstrap-server HOST:9092 --metrics-port 7071
# Existing rules that follow Strimzi's example give the same names.
lowercaseOutputName: true
includeObjectNames:
  - kafka.server:type=BrokerTopicMetrics,*
  - kafka.server:type=KafkaRequestHandlerPool,*
  - kafka.server:type=ReplicaManager,*
  - kafka.server:type=SessionExpireListener,*
  - kafka.network:type=SocketServer,*
  - kafka.network:type=RequestMetrics,request=Produce,*
  - kafka.network:type=RequestMetrics,request=FetchConsumer,*
  - kafka.server:type=Produce,*
  - kafka.server:type=Fetch,*
  - kafka.server:type=Request,*
  - kafka.server:type=socket-server-metrics,*
  - kafka.controller:*
  - kafka.log:type=LogCleaner,*
  - kafka.log:type=LogCleanerManager,*
rules:
  # Rejected writes, failed logins and throttled clients.
  - pattern: 'kafka\.network<type=RequestMetrics, name=ErrorsPerSec, request=(\w+), error=(\w+)><>Count'
    name: kafka_network_requestmetrics_errors_total
    type: COUNTER
    cache: true
    labels: { request: $1, error: $2 }
  - pattern: 'kafka\.server<type=socket-server-metrics, listener=(.+), networkProcessor=(.+)><>failed-authentication-total'
    name: kafka_server_socket_server_metrics_failed_authentication_total
    type: COUNTER
    cache: true
    labels: { listener: $1, networkProcessor: $2 }
  - pattern: 'kafka\.server<type=(Produce|Fetch|Request)(?:, user=([^,>]*))?(?:, client-id=([^>]*))?><>throttle-time'
    name: kafka_server_$1_throttle_time
    type: GAUGE
    cache: true
    labels: { user: "$2", client_id: "$3" }
  # Shares of time. The one for request handlers is a meter.
  - pattern: 'kafka\.(\w+)<type=(\w+), name=(\w+Idle)Percent><>(?:OneMinuteRate|Value)'
    name: kafka_$1_$2_$3_percent
    type: GAUGE
    cache: true
  # Events since the start, by topic and in total.
  - pattern: 'kafka\.(\w+)<type=(\w+), name=(\w+)PerSec, topic=(.+)><>Count'
    name: kafka_$1_$2_$3_total
    type: COUNTER
    cache: true
    labels: { topic: $4 }
  - pattern: 'kafka\.(\w+)<type=(\w+), name=(\w+)PerSec><>Count'
    name: kafka_$1_$2_$3_total
    type: COUNTER
    cache: true
  - pattern: 'kafka\.network<type=RequestMetrics, name=(\w+TimeMs), request=(\w+)><>99thPercentile'
    name: kafka_network_requestmetrics_$1
    type: GAUGE
    cache: true
    labels: { request: $2, quantile: "0.99" }
  - pattern: 'kafka\.(\w+)<type=(\w+), name=([\w-]+), (topic|logDirectory)=(.+)><>Value'
    name: kafka_$1_$2_$3
    type: GAUGE
    cache: true
    labels: { $4: $5 }
  - pattern: 'kafka\.(\w+)<type=(\w+), name=([\w-]+)><>Value'
    name: kafka_$1_$2_$3
    type: GAUGE
    cache: true
