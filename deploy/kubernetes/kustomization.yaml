# Needs cert-manager with its csi-driver, and the Secrets named in docs/operating/containers.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ouro
resources:
  - namespace.yaml
  - issuer.yaml
  - network.yaml
  - nodes.yaml
  - backup.yaml
images:
  # Set newName to the image in your registry.
  - name: ouro
    newName: ouro
    newTag: 0.4.0
