# Saves the changes of all buckets that set `history`, for restores to a point in time. Give it the
# destination of the nightly job in backup.yaml, which prunes its log.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ouro-follower
spec:
  # A destination accepts one follower of a cluster at a time.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      app.kubernetes.io/name: ouro-follower
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ouro-follower
        app.kubernetes.io/component: ouro-backups
    spec:
      # The job and the follower share a volume that only one machine can mount. Either can start alone.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: ouro-backups
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: follow
          image: ouro
          args:
            - backup
            - follow
            - /backups/ouro
            - --key-file=/etc/ouro/backup/backup.key
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # As variables, these also apply to a restore with `kubectl exec`.
            - {name: OURO_NODE, value: "https://ouro.$(POD_NAMESPACE).svc:7070"}
            - {name: OURO_CA_FILE, value: /etc/ouro/backup/ca.crt}
            - {name: OURO_TOKEN_FILE, value: /etc/ouro/backup/backup.token}
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: backups, mountPath: /backups}
            - {name: credentials, mountPath: /etc/ouro/backup, readOnly: true}
            - {name: scratch, mountPath: /tmp}
      volumes:
        - name: backups
          persistentVolumeClaim: {claimName: ouro-backups}
        - name: credentials
          secret: {secretName: ouro-backup, defaultMode: 288}  # 0440
        # A restore to a point in time keeps the changed keys here.
        - name: scratch
          emptyDir: {}
