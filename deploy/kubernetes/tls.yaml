# The patches of kustomization.yaml. Every process reloads the Secret when it is renewed.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: zookeeper }
spec:
  template:
    spec:
      volumes: [{ name: tls, secret: { secretName: vivarium-tls } }]
      containers:
        - name: zookeeper
          volumeMounts: [{ name: tls, mountPath: /etc/vivarium-tls, readOnly: true }]
          env:
            - name: ZOO_SERVERS
              value: >-
                server.1=zookeeper-0.zookeeper:2888:3888
                server.2=zookeeper-1.zookeeper:2888:3888
                server.3=zookeeper-2.zookeeper:2888:3888
            - name: ZOO_CFG_EXTRA
              value: >-
                quorumListenOnAllIPs=true
                secureClientPort=2181
                client.certReload=true
                ssl.keyStore.location=/etc/vivarium-tls/tls-combined.pem
                ssl.trustStore.location=/etc/vivarium-tls/ca.crt
                ssl.trustStore.type=PEM
                sslQuorum=true
                sslQuorumReloadCertFiles=true
                ssl.quorum.keyStore.location=/etc/vivarium-tls/tls-combined.pem
                ssl.quorum.trustStore.location=/etc/vivarium-tls/ca.crt
                ssl.quorum.trustStore.type=PEM
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: broker }
spec:
  template:
    spec:
      volumes: [{ name: tls, secret: { secretName: vivarium-tls } }]
      containers:
        - name: broker
          volumeMounts: [{ name: tls, mountPath: /etc/vivarium-tls, readOnly: true }]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: EXTERNAL_DOMAIN, value: kafka.example.com }
            - name: KAFKA_ADVERTISED_LISTENERS
              value: >-
                INTERNAL://$(POD).broker:9092,EXTERNAL://$(POD).$(EXTERNAL_DOMAIN):9094
            - { name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, value: "INTERNAL:SSL,EXTERNAL:SSL" }
            - { name: KAFKA_INTER_BROKER_LISTENER_NAME, value: INTERNAL }
            - { name: KAFKA_SSL_CLIENT_AUTH, value: required }
            - { name: KAFKA_SSL_KEYSTORE_TYPE, value: PEM }
            - { name: KAFKA_SSL_KEYSTORE_LOCATION, value: /etc/vivarium-tls/tls-combined.pem }
            - { name: KAFKA_SSL_TRUSTSTORE_TYPE, value: PEM }
            - { name: KAFKA_SSL_TRUSTSTORE_LOCATION, value: /etc/vivarium-tls/ca.crt }
            - { name: KAFKA_ZOOKEEPER_SSL_CLIENT_ENABLE, value: "true" }
            - { name: KAFKA_ZOOKEEPER_SSL_KEYSTORE_TYPE, value: PEM }
            - { name: KAFKA_ZOOKEEPER_SSL_KEYSTORE_LOCATION, value: /etc/vivarium-tls/tls-combined.pem }
            - { name: KAFKA_ZOOKEEPER_SSL_TRUSTSTORE_TYPE, value: PEM }
            - { name: KAFKA_ZOOKEEPER_SSL_TRUSTSTORE_LOCATION, value: /etc/vivarium-tls/ca.crt }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: registry }
spec:
  template:
    spec:
      volumes: [{ name: tls, secret: { secretName: vivarium-tls } }]
      containers:
        - name: registry
          volumeMounts: [{ name: tls, mountPath: /etc/vivarium-tls, readOnly: true }]
          env:
            - { name: SCHEMA_REGISTRY_KAFKASTORE_SECURITY_PROTOCOL, value: SSL }
            - { name: SCHEMA_REGISTRY_KAFKASTORE_SSL_KEYSTORE_TYPE, value: PEM }
            - {
                name: SCHEMA_REGISTRY_KAFKASTORE_SSL_KEYSTORE_LOCATION,
                value: /etc/vivarium-tls/tls-combined.pem,
              }
            - { name: SCHEMA_REGISTRY_KAFKASTORE_SSL_TRUSTSTORE_TYPE, value: PEM }
            - { name: SCHEMA_REGISTRY_KAFKASTORE_SSL_TRUSTSTORE_LOCATION, value: /etc/vivarium-tls/ca.crt }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: monitor }
spec:
  template:
    spec:
      volumes: [{ name: tls, secret: { secretName: vivarium-tls } }]
      containers:
        - name: monitor
          volumeMounts: [{ name: tls, mountPath: /etc/vivarium-tls, readOnly: true }]
          env:
            - { name: KAFKA_CLIENT_SECURITY_PROTOCOL, value: SSL }
            - { name: KAFKA_CLIENT_SSL_KEYSTORE_TYPE, value: PEM }
            - { name: KAFKA_CLIENT_SSL_KEYSTORE_LOCATION, value: /etc/vivarium-tls/tls-combined.pem }
            - { name: KAFKA_CLIENT_SSL_TRUSTSTORE_TYPE, value: PEM }
            - { name: KAFKA_CLIENT_SSL_TRUSTSTORE_LOCATION, value: /etc/vivarium-tls/ca.crt }
            - name: CLIENT_JVMFLAGS
              value: >-
                -Dzookeeper.client.secure=true
                -Dzookeeper.ssl.keyStore.location=/etc/vivarium-tls/tls-combined.pem
                -Dzookeeper.ssl.trustStore.location=/etc/vivarium-tls/ca.crt
                -Dzookeeper.ssl.trustStore.type=PEM
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: dashboard }
spec:
  template:
    spec:
      volumes: [{ name: tls, secret: { secretName: vivarium-tls } }]
      containers:
        - name: dashboard
          volumeMounts: [{ name: tls, mountPath: /etc/vivarium-tls, readOnly: true }]
          env:
            - { name: KAFKA_CLIENT_SECURITY_PROTOCOL, value: SSL }
            - { name: KAFKA_CLIENT_SSL_KEYSTORE_TYPE, value: PEM }
            - { name: KAFKA_CLIENT_SSL_KEYSTORE_LOCATION, value: /etc/vivarium-tls/tls-combined.pem }
            - { name: KAFKA_CLIENT_SSL_TRUSTSTORE_TYPE, value: PEM }
            - { name: KAFKA_CLIENT_SSL_TRUSTSTORE_LOCATION, value: /etc/vivarium-tls/ca.crt }
            - name: CLIENT_JVMFLAGS
              value: >-
                -Dzookeeper.client.secure=true
                -Dzookeeper.ssl.keyStore.location=/etc/vivarium-tls/tls-combined.pem
                -Dzookeeper.ssl.trustStore.location=/etc/vivarium-tls/ca.crt
                -Dzookeeper.ssl.trustStore.type=PEM
            - name: CONFIG_EXTRA
              value: >-
                {"tls": {"certificate": "/etc/vivarium-tls/tls-combined.pem", "key": "/etc/vivarium-tls/tls-combined.pem"}}
