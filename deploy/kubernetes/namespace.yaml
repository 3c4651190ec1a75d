# Anyone who can create pods in this namespace can get a node certificate and read the master key,
# so run nothing else in it.
apiVersion: v1
kind: Namespace
metadata:
  name: ouro
  labels:
    pod-security.kubernetes.io/enforce: restricted
