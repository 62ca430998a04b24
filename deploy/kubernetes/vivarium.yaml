# Three ZooKeeper servers, three brokers, two schema registries, two monitors and the dashboard. Load the image
# into your nodes, or push it to a registry and set its name below. Then:
#   kubectl apply --filename deploy/kubernetes/vivarium.yaml
# Clients connect to bootstrap.NAMESPACE:9092, and to the schema registry at http://registry.NAMESPACE:8081.
# Name the receivers of alerts in the ConfigMap `alerts`. For TLS and an external listener, see kustomization.yaml.
#
# This file is generated from deploy/helm: UPDATE=1 node --test tools/interop/parts/containers/chart.test.ts
---
# Draining nodes evicts one of these pods at a time. Disruption budgets do not apply to updates.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: broker
  labels:
    app: broker
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: broker
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: broker } }
---
# Draining nodes evicts one of these pods at a time. Disruption budgets do not apply to updates.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: monitor
  labels:
    app: monitor
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: monitor
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: monitor } }
---
# Draining nodes evicts one of these pods at a time. Disruption budgets do not apply to updates.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: registry
  labels:
    app: registry
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: registry
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: registry } }
---
# Draining nodes evicts one of these pods at a time. Disruption budgets do not apply to updates.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zookeeper
  labels:
    app: zookeeper
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: zookeeper
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: zookeeper } }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: alerts
  labels:
    app: monitor
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: monitor
data:
  alerts.json: |
    {
      "receivers": [],
      "rules": {}
    }
---
# This volume holds the token of the dashboard.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: dashboard
  labels:
    app: dashboard
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: dashboard
spec:
  accessModes: [ ReadWriteOnce ]
  resources: { requests: { storage: 1Gi } }
---
apiVersion: v1
kind: Service
metadata:
  name: broker
  labels:
    app: broker
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: broker
spec:
  clusterIP: None
  # A broker becomes ready only after the other brokers have connected to it.
  publishNotReadyAddresses: true
  selector: { app: broker }
  ports:
    - { name: kafka, port: 9092 }
    - { name: http, port: 8080 }
---
# Clients make their first connection to this address, which never changes.
apiVersion: v1
kind: Service
metadata:
  name: bootstrap
  labels:
    app: broker
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: broker
spec:
  # While ZooKeeper has no quorum, no broker is ready, but all brokers still serve their clients.
  publishNotReadyAddresses: true
  selector: { app: broker }
  ports: [ { name: kafka, port: 9092 } ]
---
apiVersion: v1
kind: Service
metadata:
  name: dashboard
  labels:
    app: dashboard
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: dashboard
spec:
  type: ClusterIP
  selector: { app: dashboard }
  ports: [ { name: http, port: 8080 } ]
---
apiVersion: v1
kind: Service
metadata:
  name: monitor
  labels:
    app: monitor
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: monitor
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: monitor }
  ports: [ { name: pair, port: 9183 } ]
---
apiVersion: v1
kind: Service
metadata:
  name: monitor-status
  labels:
    app: monitor
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: monitor
spec:
  selector: { app: monitor }
  sessionAffinity: ClientIP
  ports: [ { name: http, port: 9080 } ]
---
apiVersion: v1
kind: Service
metadata:
  name: registry
  labels:
    app: registry
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: registry
spec:
  selector: { app: registry }
  ports: [ { name: http, port: 8081 } ]
---
apiVersion: v1
kind: Service
metadata:
  name: zookeeper
  labels:
    app: zookeeper
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: zookeeper
spec:
  clusterIP: None
  # The members must find each other before any member is ready.
  publishNotReadyAddresses: true
  selector: { app: zookeeper }
  ports:
    - { name: client, port: 2181 }
    - { name: http, port: 8080 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dashboard
  labels:
    app: dashboard
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: dashboard
spec:
  # The volume can be attached to only one node.
  strategy: { type: Recreate }
  selector: { matchLabels: { app: dashboard } }
  template:
    metadata:
      labels:
        app: dashboard
        app.kubernetes.io/component: dashboard
        app.kubernetes.io/instance: vivarium
        app.kubernetes.io/name: vivarium
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity: {}
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: dashboard
          image: "vivarium:latest"
          imagePullPolicy: IfNotPresent
          args:
            - dashboard
          livenessProbe:
            failureThreshold: 6
            initialDelaySeconds: 120
            tcpSocket:
              port: 8080
          ports:
            - containerPort: 8080
              name: http
          readinessProbe:
            periodSeconds: 5
            tcpSocket:
              port: 8080
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          resources:
            requests:
              cpu: 25m
              memory: 256Mi
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: BOOTSTRAP_SERVERS
              value: broker-0.broker.$(NAMESPACE).svc:9092,broker-1.broker.$(NAMESPACE).svc:9092,broker-2.broker.$(NAMESPACE).svc:9092
            - name: ZOOKEEPER_SERVERS
              value: zookeeper-0.zookeeper=zookeeper-0.zookeeper.$(NAMESPACE).svc:2181,zookeeper-1.zookeeper=zookeeper-1.zookeeper.$(NAMESPACE).svc:2181,zookeeper-2.zookeeper=zookeeper-2.zookeeper.$(NAMESPACE).svc:2181
            - name: VIVARIUM_MONITOR_SECRET
              valueFrom:
                secretKeyRef:
                  key: secret
                  name: monitoring
                  optional: true
            - name: SCHEMA_REGISTRY
              value: http://registry:8081
            - name: MONITOR_URL
              value: http://monitor-status:9080
          volumeMounts:
            - mountPath: /var/lib/vivarium
              name: data
            - mountPath: /tmp
              name: tmp
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: dashboard
        - emptyDir: {}
          name: tmp
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: registry
  labels:
    app: registry
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: registry
spec:
  replicas: 2
  selector: { matchLabels: { app: registry } }
  template:
    metadata:
      labels:
        app: registry
        app.kubernetes.io/component: registry
        app.kubernetes.io/instance: vivarium
        app.kubernetes.io/name: vivarium
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app: registry
                topologyKey: kubernetes.io/hostname
              weight: 100
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: registry
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: registry
          image: "vivarium:latest"
          imagePullPolicy: IfNotPresent
          args:
            - registry
          ports:
            - containerPort: 8081
              name: http
          readinessProbe:
            httpGet:
              path: /schemas/types
              port: 8081
            periodSeconds: 5
            timeoutSeconds: 5
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          resources:
            requests:
              cpu: 25m
              memory: 128Mi
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: SCHEMA_REGISTRY_HOST_NAME
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS
              value: broker-0.broker.$(NAMESPACE).svc:9092,broker-1.broker.$(NAMESPACE).svc:9092,broker-2.broker.$(NAMESPACE).svc:9092
          volumeMounts:
            - mountPath: /var/lib/vivarium
              name: settings
            - mountPath: /tmp
              name: tmp
      volumes:
        - emptyDir: {}
          name: settings
        - emptyDir: {}
          name: tmp
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: broker
  labels:
    app: broker
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: broker
spec:
  serviceName: broker
  replicas: 3
  # A pod that cannot start must not keep the other pods from starting.
  podManagementPolicy: Parallel
  # With an explicit partition, a pod that is deleted during an update always gets the new version.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  selector: { matchLabels: { app: broker } }
  template:
    metadata:
      labels:
        app: broker
        app.kubernetes.io/component: broker
        app.kubernetes.io/instance: vivarium
        app.kubernetes.io/name: vivarium
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 1800
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app: broker
                topologyKey: kubernetes.io/hostname
              weight: 100
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: broker
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: broker
          image: "vivarium:latest"
          imagePullPolicy: IfNotPresent
          args:
            - broker
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /health
              port: 8080
            initialDelaySeconds: 60
            periodSeconds: 10
            timeoutSeconds: 10
          ports:
            - containerPort: 9092
              name: kafka
            - containerPort: 8080
              name: http
          readinessProbe:
            httpGet:
              path: /ready
              port: 8080
            periodSeconds: 5
            timeoutSeconds: 5
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          resources:
            requests:
              cpu: 100m
              memory: 1Gi
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD).broker.$(NAMESPACE).svc:9092
            - name: KAFKA_ZOOKEEPER_CONNECT
              value: zookeeper-0.zookeeper.$(NAMESPACE).svc:2181,zookeeper-1.zookeeper.$(NAMESPACE).svc:2181,zookeeper-2.zookeeper.$(NAMESPACE).svc:2181
            - name: KAFKA_BROKER_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: KAFKA_DEFAULT_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_INTER_BROKER_LISTENER_NAME
              value: PLAINTEXT
            - name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
              value: PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT
            - name: KAFKA_LISTENERS
              value: PLAINTEXT://:9092
            - name: KAFKA_MIN_INSYNC_REPLICAS
              value: "2"
            - name: KAFKA_VIVARIUM_DELETED_TOPIC_RETENTION_MS
              value: "86400000"
            - name: KAFKA_ZOOKEEPER_CONNECTION_TIMEOUT_MS
              value: "180000"
            - name: VIVARIUM_LOG_LISTEN
              value: :9181
            - name: VIVARIUM_MONITOR_SECRET
              valueFrom:
                secretKeyRef:
                  key: secret
                  name: monitoring
                  optional: true
          volumeMounts:
            - mountPath: /var/lib/vivarium
              name: data
            - mountPath: /tmp
              name: tmp
      volumes:
        - emptyDir: {}
          name: tmp
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ ReadWriteOnce ]
        resources: { requests: { storage: 100Gi } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: monitor
  labels:
    app: monitor
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: monitor
spec:
  serviceName: monitor
  replicas: 2
  # A pod that cannot start must not keep the other pods from starting.
  podManagementPolicy: Parallel
  # With an explicit partition, a pod that is deleted during an update always gets the new version.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  selector: { matchLabels: { app: monitor } }
  template:
    metadata:
      labels:
        app: monitor
        app.kubernetes.io/component: monitor
        app.kubernetes.io/instance: vivarium
        app.kubernetes.io/name: vivarium
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app: monitor
                topologyKey: kubernetes.io/hostname
              weight: 100
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: monitor
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: monitor
          image: "vivarium:latest"
          imagePullPolicy: IfNotPresent
          args:
            - monitor
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /health
              port: 9080
            initialDelaySeconds: 120
            timeoutSeconds: 10
          ports:
            - containerPort: 9080
              name: status
          readinessProbe:
            httpGet:
              path: /ready
              port: 9080
            periodSeconds: 5
            timeoutSeconds: 5
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          resources:
            requests:
              cpu: 50m
              memory: 256Mi
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: BOOTSTRAP_SERVERS
              value: broker-0.broker.$(NAMESPACE).svc:9092,broker-1.broker.$(NAMESPACE).svc:9092,broker-2.broker.$(NAMESPACE).svc:9092
            - name: ZOOKEEPER_SERVERS
              value: zookeeper-0.zookeeper=zookeeper-0.zookeeper.$(NAMESPACE).svc:2181,zookeeper-1.zookeeper=zookeeper-1.zookeeper.$(NAMESPACE).svc:2181,zookeeper-2.zookeeper=zookeeper-2.zookeeper.$(NAMESPACE).svc:2181
            - name: VIVARIUM_MONITOR_SECRET
              valueFrom:
                secretKeyRef:
                  key: secret
                  name: monitoring
                  optional: true
            - name: SCHEMA_REGISTRY
              value: http://registry:8081
            - name: ZOOKEEPER_LOGS
              value: zookeeper-0.zookeeper.$(NAMESPACE).svc:9181,zookeeper-1.zookeeper.$(NAMESPACE).svc:9181,zookeeper-2.zookeeper.$(NAMESPACE).svc:9181
            - name: BROKER_LOGS
              value: 0=broker-0.broker.$(NAMESPACE).svc:9181,1=broker-1.broker.$(NAMESPACE).svc:9181,2=broker-2.broker.$(NAMESPACE).svc:9181,*={host}:9181
            - name: BROKER_METRICS
              value: '*=http://{host}:8080/metrics'
            - name: MONITOR_PAIR
              value: monitor-0.monitor.$(NAMESPACE).svc:9183,monitor-1.monitor.$(NAMESPACE).svc:9183
            - name: CONFIG_EXTRA
              value: '{"restartSeconds":120}'
          volumeMounts:
            - mountPath: /var/lib/vivarium
              name: data
            - mountPath: /etc/vivarium
              name: alerts
            - mountPath: /tmp
              name: tmp
      volumes:
        - configMap:
            name: alerts
          name: alerts
        - emptyDir: {}
          name: tmp
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ ReadWriteOnce ]
        resources: { requests: { storage: 1Gi } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zookeeper
  labels:
    app: zookeeper
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: zookeeper
spec:
  serviceName: zookeeper
  replicas: 3
  # A pod that cannot start must not keep the other pods from starting.
  podManagementPolicy: Parallel
  # With an explicit partition, a pod that is deleted during an update always gets the new version.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  selector: { matchLabels: { app: zookeeper } }
  template:
    metadata:
      labels:
        app: zookeeper
        app.kubernetes.io/component: zookeeper
        app.kubernetes.io/instance: vivarium
        app.kubernetes.io/name: vivarium
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 300
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app: zookeeper
                topologyKey: kubernetes.io/hostname
              weight: 100
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: zookeeper
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: zookeeper
          image: "vivarium:latest"
          imagePullPolicy: IfNotPresent
          args:
            - zookeeper
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /health
              port: 8080
            initialDelaySeconds: 60
            periodSeconds: 10
            timeoutSeconds: 10
          ports:
            - containerPort: 2181
              name: client
            - containerPort: 8080
              name: http
          readinessProbe:
            httpGet:
              path: /ready
              port: 8080
            periodSeconds: 5
            timeoutSeconds: 5
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          resources:
            requests:
              cpu: 50m
              memory: 256Mi
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: ZOO_SERVERS
              value: server.1=zookeeper-0.zookeeper.$(NAMESPACE).svc:2888:3888;2181 server.2=zookeeper-1.zookeeper.$(NAMESPACE).svc:2888:3888;2181 server.3=zookeeper-2.zookeeper.$(NAMESPACE).svc:2888:3888;2181
            - name: ZOO_CFG_EXTRA
              value: quorumListenOnAllIPs=true
            - name: VIVARIUM_LOG_LISTEN
              value: :9181
            - name: VIVARIUM_MONITOR_SECRET
              valueFrom:
                secretKeyRef:
                  key: secret
                  name: monitoring
                  optional: true
          volumeMounts:
            - mountPath: /var/lib/vivarium
              name: data
            - mountPath: /tmp
              name: tmp
      volumes:
        - emptyDir: {}
          name: tmp
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ ReadWriteOnce ]
        resources: { requests: { storage: 10Gi } }
---
# A rolling update stops no ready server while another server of the same StatefulSet is not ready.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: vivarium.update-guard
  labels:
    app: update-guard
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: update-guard
spec:
  failurePolicy: Fail
  paramKind: { apiVersion: v1, kind: Pod }
  matchConstraints:
    resourceRules: [ { apiGroups: [ "" ], apiVersions: [ v1 ], resources: [ pods ], operations: [ DELETE ] } ]
    objectSelector:
      matchExpressions: [ { key: app, operator: In, values: [ "zookeeper", "broker" ] } ]
      matchLabels:
        app.kubernetes.io/name: vivarium
  matchConditions:
    # In some clusters, the controllers share one account. The StatefulSet controller is then recognised by its request,
    # which lacks the options that kubectl, the kubelet and the garbage collector set.
    - name: requested-by-the-statefulset-controller
      expression: |-
        request.userInfo.username == 'system:serviceaccount:kube-system:statefulset-controller' ||
        ((request.userInfo.username == 'system:kube-controller-manager' || 'system:masters' in request.userInfo.groups) &&
          !has(request.options.propagationPolicy) && !has(request.options.preconditions))
    - name: stops-a-running-server
      expression: |-
        !has(oldObject.metadata.deletionTimestamp) && has(oldObject.status.containerStatuses) &&
        oldObject.status.containerStatuses.all(c, has(c.state.running))
  variables:
    - name: stopsReadyServer
      expression: |-
        has(oldObject.status.conditions) && oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
    # Without ZooKeeper's quorum, a broker is not ready. It still serves its clients, but it could not start again.
    - name: isItsZooKeeper
      expression: |-
        oldObject.metadata.labels.app == 'broker' && params.metadata.labels.app == 'zookeeper'
    - name: isPeer
      expression: |-
        params.metadata.name != oldObject.metadata.name && params.metadata.labels.app == oldObject.metadata.labels.app
    - name: isReady
      expression: |-
        !has(params.metadata.deletionTimestamp) && has(params.status.conditions) &&
        params.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  validations:
    - expression: "variables.isReady || !(variables.stopsReadyServer ? variables.isPeer : variables.isItsZooKeeper)"
      reason: Forbidden
      messageExpression: |-
        oldObject.metadata.name + ' keeps running until ' + params.metadata.name + ' is ready. ' +
        'If that pod needs this update to start, run: kubectl delete pod ' + params.metadata.name
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: vivarium.update-guard
  labels:
    app: update-guard
    app.kubernetes.io/name: vivarium
    app.kubernetes.io/instance: "vivarium"
    app.kubernetes.io/component: update-guard
spec:
  policyName: vivarium.update-guard
  validationActions: [ Deny ]
  # Without a namespace, the parameters come from the namespace of the pod that is being deleted.
  paramRef:
    parameterNotFoundAction: Allow
    selector:
      matchExpressions:
        - { key: app, operator: In, values: [ "zookeeper", "broker" ] }
        - { key: statefulset.kubernetes.io/pod-name, operator: Exists }
