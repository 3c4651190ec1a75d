# An idle pod with the backups' volume and credentials, in which to run `ouro backup` with
# `kubectl exec`. It exists only while you scale it to 1: see docs/operating/containers.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ouro-restore
spec:
  replicas: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: ouro-restore
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ouro-restore
        app.kubernetes.io/component: ouro-backups
    spec:
      # Only one machine can mount the volume, which the job and the follower use too.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: ouro-backups
      automountServiceAccountToken: false
      enableServiceLinks: false
      # As process 1, sleep ignores SIGTERM.
      terminationGracePeriodSeconds: 1
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: restore
          image: ouro
          command: [sleep]
          args: [infinity]
          env:
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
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
            # Writable, because a restore keeps its lock and its checkpoint there.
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
