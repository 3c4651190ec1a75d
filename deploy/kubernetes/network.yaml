# For clients: https://ouro.NAMESPACE.svc:7070.
apiVersion: v1
kind: Service
metadata:
  name: ouro
spec:
  selector:
    app.kubernetes.io/name: ouro
  ports:
    - {name: https, port: 7070, targetPort: https}
---
# Gives each pod a stable name. Initial members must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: ouro-peer
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: ouro
  ports:
    - {name: peer, port: 7170, targetPort: peer}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ouro
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: ouro
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: https}
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: ouro
      ports:
        - {port: peer}
