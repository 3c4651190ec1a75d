# Signs each pod's certificate with the CA that `ouro security init` created.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: ouro
spec:
  ca:
    secretName: ouro-ca
