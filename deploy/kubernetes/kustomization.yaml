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
  - restore.yaml
  # For restores to a point in time:
  # - follower.yaml
configMapGenerator:
  # With a constant name, running pods see a change, and `ouro config reload` applies it.
  - name: ouro-config
    files: [ouro.toml]
    options: {disableNameSuffixHash: true}
images:
  # Set newName to the image in your registry.
  - name: ouro
    newName: ouro
    newTag: 0.9.0
