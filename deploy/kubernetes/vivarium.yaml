# Three ZooKeeper servers, three brokers, two schema registries, two monitors and the dashboard. Build the image, push it to where
# your cluster fetches images, and set its name below. Then:
#   kubectl apply --filename deploy/kubernetes/vivarium.yaml
# For TLS and an external listener, see kustomization.yaml.
# Name the receivers of alerts in the ConfigMap `alerts`; docs/guides/alerting.md describes them. Once the servers have credentials,
# their logs need the Secret `monitoring`; see docs/guides/logs.md.
# Programs in the same namespace connect to broker:9092, and to the schema registry at http://registry:8081.
apiVersion: v1
kind: Service
metadata: { name: zookeeper }
spec:
  clusterIP: None
  # Members must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: { app: zookeeper }
  ports:
    - { name: client, port: 2181 }
    - { name: http, port: 8080 }
---
apiVersion: v1
kind: Service
metadata: { name: broker }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: broker }
  ports:
    - { name: kafka, port: 9092 }
    - { name: http, port: 8080 }
---
apiVersion: v1
kind: Service
metadata: { name: registry }
spec:
  selector: { app: registry }
  ports: [{ name: http, port: 8081 }]
---
apiVersion: v1
kind: Service
metadata: { name: dashboard }
spec:
  selector: { app: dashboard }
  ports: [{ name: http, port: 8080 }]
---
# Updates and drained nodes take one server at a time: the others keep a quorum, and every partition a leader.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: zookeeper }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: zookeeper } } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: broker }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: broker } } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: zookeeper }
spec:
  serviceName: zookeeper
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: zookeeper } }
  template:
    metadata: { labels: { app: zookeeper } }
    spec:
      enableServiceLinks: false
      securityContext:
        { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 1
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: zookeeper } }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: zookeeper } }
      containers:
        - name: zookeeper
          image: vivarium
          args: [zookeeper]
          securityContext:
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          env:
            - name: ZOO_SERVERS
              value: >-
                server.1=zookeeper-0.zookeeper:2888:3888;2181
                server.2=zookeeper-1.zookeeper:2888:3888;2181
                server.3=zookeeper-2.zookeeper:2888:3888;2181
            - { name: ZOO_CFG_EXTRA, value: quorumListenOnAllIPs=true }
            - { name: VIVARIUM_LOG_LISTEN, value: ":9181" }
            - name: VIVARIUM_MONITOR_SECRET
              valueFrom: { secretKeyRef: { name: monitoring, key: secret, optional: true } }
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, periodSeconds: 5 }
          livenessProbe: { httpGet: { path: /health, port: 8080 }, periodSeconds: 10, failureThreshold: 6 }
          volumeMounts: [{ name: data, mountPath: /var/lib/vivarium }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: broker }
spec:
  serviceName: broker
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: broker } }
  template:
    metadata: { labels: { app: broker } }
    spec:
      enableServiceLinks: false
      # Long enough to wait for replicas that are catching up, to move partition leaders, and to close all logs. A broker that is killed
      # before checks them at its next start.
      terminationGracePeriodSeconds: 1800
      securityContext:
        { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 1
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: broker } }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: broker } }
      containers:
        - name: broker
          image: vivarium
          args: [broker]
          securityContext:
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: KAFKA_ADVERTISED_LISTENERS, value: "PLAINTEXT://$(POD).broker:9092" }
            - {
                name: KAFKA_ZOOKEEPER_CONNECT,
                value: "zookeeper-0.zookeeper:2181,zookeeper-1.zookeeper:2181,zookeeper-2.zookeeper:2181",
              }
            # The node's zone, where Kubernetes copies that label to pods. Otherwise it is empty, and the broker has no rack.
            - name: KAFKA_BROKER_RACK
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - { name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "3" }
            - { name: KAFKA_VIVARIUM_DELETED_TOPIC_RETENTION_MS, value: "86400000" }
            - { name: KAFKA_MIN_INSYNC_REPLICAS, value: "2" }
            - { name: VIVARIUM_LOG_LISTEN, value: ":9181" }
            - name: VIVARIUM_MONITOR_SECRET
              valueFrom: { secretKeyRef: { name: monitoring, key: secret, optional: true } }
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, periodSeconds: 5 }
          livenessProbe: { httpGet: { path: /health, port: 8080 }, periodSeconds: 10, failureThreshold: 6 }
          volumeMounts: [{ name: data, mountPath: /var/lib/vivarium }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 100Gi } } }
---
# All answer questions, and one writes. Schemas are in a topic, so no volume is needed.
apiVersion: apps/v1
kind: Deployment
metadata: { name: registry }
spec:
  replicas: 2
  selector: { matchLabels: { app: registry } }
  template:
    metadata: { labels: { app: registry } }
    spec:
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 1000, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: registry
          image: vivarium
          args: [registry]
          securityContext:
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          env:
            - { name: SCHEMA_REGISTRY_HOST_NAME, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - {
                name: SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS,
                value: "broker-0.broker:9092,broker-1.broker:9092,broker-2.broker:9092",
              }
          readinessProbe: { httpGet: { path: /schemas/types, port: 8081 }, periodSeconds: 5 }
          # Holds the settings that the image makes of the variables.
          volumeMounts: [{ name: settings, mountPath: /var/lib/vivarium }]
      volumes: [{ name: settings, emptyDir: {} }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: alerts }
data:
  alerts.json: |
    { "rules": {}, "receivers": [] }
---
apiVersion: v1
kind: Service
metadata: { name: monitor }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: monitor }
  ports: [{ name: pair, port: 9183 }]
---
apiVersion: v1
kind: Service
metadata: { name: monitor-status }
spec:
  selector: { app: monitor }
  sessionAffinity: ClientIP
  ports: [{ name: http, port: 9080 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: monitor }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: monitor } } }
---
# One is active, and the other takes over when that fails.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: monitor }
spec:
  serviceName: monitor
  replicas: 2
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: monitor } }
  template:
    metadata: { labels: { app: monitor } }
    spec:
      enableServiceLinks: false
      securityContext:
        { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 1
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: monitor } }
      containers:
        - name: monitor
          image: vivarium
          args: [monitor]
          securityContext:
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          env:
            - name: ZOOKEEPER_SERVERS
              value: zookeeper-0.zookeeper:2181,zookeeper-1.zookeeper:2181,zookeeper-2.zookeeper:2181
            - {
                name: BOOTSTRAP_SERVERS,
                value: "broker-0.broker:9092,broker-1.broker:9092,broker-2.broker:9092",
              }
            - name: ZOOKEEPER_LOGS
              value: zookeeper-0.zookeeper:9181,zookeeper-1.zookeeper:9181,zookeeper-2.zookeeper:9181
            - name: BROKER_LOGS
              value: 0=broker-0.broker:9181,1=broker-1.broker:9181,2=broker-2.broker:9181
            - name: BROKER_METRICS
              value: 0=http://broker-0.broker:8080/metrics,1=http://broker-1.broker:8080/metrics,2=http://broker-2.broker:8080/metrics
            - { name: MONITOR_PAIR, value: "monitor-0.monitor:9183,monitor-1.monitor:9183" }
            - name: VIVARIUM_MONITOR_SECRET
              valueFrom: { secretKeyRef: { name: monitoring, key: secret, optional: true } }
          readinessProbe: { httpGet: { path: /ready, port: 9080 }, periodSeconds: 5 }
          volumeMounts:
            - { name: data, mountPath: /var/lib/vivarium }
            - { name: alerts, mountPath: /etc/vivarium }
      volumes: [{ name: alerts, configMap: { name: alerts } }]
  # Holds the alerts that no receiver has taken yet.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
# Holds the token of the dashboard.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: dashboard }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: dashboard }
spec:
  # Its volume can be attached to only one machine.
  strategy: { type: Recreate }
  selector: { matchLabels: { app: dashboard } }
  template:
    metadata: { labels: { app: dashboard } }
    spec:
      enableServiceLinks: false
      securityContext:
        { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: dashboard
          image: vivarium
          args: [dashboard]
          securityContext:
            { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          env:
            - name: ZOOKEEPER_SERVERS
              value: zookeeper-0.zookeeper:2181,zookeeper-1.zookeeper:2181,zookeeper-2.zookeeper:2181
            - {
                name: BOOTSTRAP_SERVERS,
                value: "broker-0.broker:9092,broker-1.broker:9092,broker-2.broker:9092",
              }
            - name: VIVARIUM_MONITOR_SECRET
              valueFrom: { secretKeyRef: { name: monitoring, key: secret, optional: true } }
            - { name: MONITOR_URL, value: "http://monitor-status:9080" }
            - { name: SCHEMA_REGISTRY, value: "http://registry:8081" }
          volumeMounts: [{ name: data, mountPath: /var/lib/vivarium }]
      volumes: [{ name: data, persistentVolumeClaim: { claimName: dashboard } }]
