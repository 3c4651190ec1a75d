apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: ouro-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 200Gi}
---
# Takes an encrypted backup every night and keeps a week's. It prunes only after a backup has succeeded.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: ouro-backup
spec:
  schedule: "17 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A job that cannot start must not hold up the next night's.
      activeDeadlineSeconds: 72000
      template:
        metadata:
          labels:
            app.kubernetes.io/name: ouro-backup
            app.kubernetes.io/component: ouro-backups
        spec:
          restartPolicy: Never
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
          initContainers:
            - name: create
              image: ouro
              args:
                - backup
                - create
                - /backups/ouro
                - --node=https://ouro.$(POD_NAMESPACE).svc:7070
                - --ca-file=/etc/ouro/backup/ca.crt
                - --token-file=/etc/ouro/backup/backup.token
                - --key-file=/etc/ouro/backup/backup.key
              env:
                - name: POD_NAMESPACE
                  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
              resources:
                requests: {cpu: 500m, memory: 512Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: credentials, mountPath: /etc/ouro/backup, readOnly: true}
          containers:
            - name: prune
              image: ouro
              # The node identifies this cluster's backups if the destination also has others.
              args:
                - backup
                - prune
                - /backups/ouro
                - --keep=7
                # The follower's base backups count too, and must not displace the nightly ones.
                - --keep-within=6d
                - --node=https://ouro.$(POD_NAMESPACE).svc:7070
                - --ca-file=/etc/ouro/backup/ca.crt
                - --token-file=/etc/ouro/backup/backup.token
              env:
                - name: POD_NAMESPACE
                  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
              resources:
                requests: {cpu: 100m, memory: 256Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: credentials, mountPath: /etc/ouro/backup, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: ouro-backups}
            - name: credentials
              secret: {secretName: ouro-backup, defaultMode: 288}  # 0440
