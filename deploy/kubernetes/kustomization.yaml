# The cluster of vivarium.yaml with mutual TLS, and with a listener for clients outside Kubernetes. Create the Secrets
# `vivarium-tls` and `monitoring` as docs/guides/kubernetes.md shows, and set EXTERNAL_DOMAIN in tls.yaml. Then:
#   kubectl apply --kustomize deploy/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [tls.yaml, external.yaml]
