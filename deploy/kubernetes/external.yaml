# Clients connect to each broker directly, so each needs its own address. Point broker-N.EXTERNAL_DOMAIN at these load balancers.
apiVersion: v1
kind: Service
metadata: { name: broker-0-external }
spec:
  type: LoadBalancer
  # A broker may lead partitions while it is still catching up on others, or shutting down.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: broker-0 }
  ports: [{ name: external, port: 9094 }]
---
apiVersion: v1
kind: Service
metadata: { name: broker-1-external }
spec:
  type: LoadBalancer
  # A broker may lead partitions while it is still catching up on others, or shutting down.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: broker-1 }
  ports: [{ name: external, port: 9094 }]
---
apiVersion: v1
kind: Service
metadata: { name: broker-2-external }
spec:
  type: LoadBalancer
  # A broker may lead partitions while it is still catching up on others, or shutting down.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: broker-2 }
  ports: [{ name: external, port: 9094 }]
