# Needs no role binding: every service account may read the keys that sign service account tokens.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ouro
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ouro
spec:
  serviceName: ouro-peer
  # At the first start, this must equal --bootstrap-expect. Later, run scale.sh before changing it.
  replicas: 3
  # No initial member is ready until all of them run.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update can stop a pod while another is down (kubernetes#96218), and
  # older versions ignore minReadySeconds (kubernetes#119234). update.sh replaces the pods instead.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels:
      app.kubernetes.io/name: ouro
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ouro
    spec:
      serviceAccountName: ouro
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: ouro
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: ouro
      containers:
        - name: ouro
          image: ouro
          args:
            - serve
            - --config=/etc/ouro/config/ouro.toml
            - --name=$(POD_NAME)
            - "--bind=::"  # IPv4 and IPv6
            - --advertise=$(POD_NAME).ouro-peer.$(POD_NAMESPACE).svc
            - --bootstrap-expect=3
            - --autopilot
            - --join=ouro-peer.$(POD_NAMESPACE).svc:7170
            - --http-name=ouro.$(POD_NAMESPACE).svc
            - --data-dir=/var/lib/ouro/node
            - --loops=2
            - --log-format=json
            - --tls-cert-file=/etc/ouro/tls/tls.crt
            - --tls-key-file=/etc/ouro/tls/tls.key
            - --peer-ca-file=/etc/ouro/tls/ca.crt
            - --peer-san=*.ouro-peer.$(POD_NAMESPACE).svc
            - --auth=required
            - --admin-token-file=/etc/ouro/keys/admin.token.digest
            - --encryption-key-file=/etc/ouro/keys/master.key
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # Kubernetes 1.35 copies this label from the machine to the pod. Without the label, the
            # variable is empty and the node is in the default zone.
            - name: OURO_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
          ports:
            - {name: https, containerPort: 7070}
            - {name: peer, containerPort: 7170}
          # The client port is closed while a node replays its log or waits for other initial members.
          startupProbe:
            httpGet: {path: /startupz, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 720
          readinessProbe:
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: "2", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ouro}
            - {name: tls, mountPath: /etc/ouro/tls, readOnly: true}
            - {name: keys, mountPath: /etc/ouro/keys, readOnly: true}
            - {name: config, mountPath: /etc/ouro/config, readOnly: true}
            - {name: account, mountPath: /etc/ouro/account, readOnly: true}
      volumes:
        # Each pod gets its own key, which is never stored in a Secret, and is renewed in place.
        - name: tls
          csi:
            driver: csi.cert-manager.io
            readOnly: true
            volumeAttributes:
              csi.cert-manager.io/issuer-name: ouro
              csi.cert-manager.io/common-name: ${POD_NAME}
              csi.cert-manager.io/dns-names: ${POD_NAME}.ouro-peer.${POD_NAMESPACE}.svc,ouro.${POD_NAMESPACE}.svc,localhost
              csi.cert-manager.io/key-usages: digital signature,key encipherment,server auth,client auth
              csi.cert-manager.io/fs-group: "10001"
        - name: keys
          secret: {secretName: ouro-keys, defaultMode: 288}  # 0440
        - name: config
          configMap: {name: ouro-config}
        # For jwt_jwks_token_file and jwt_jwks_ca_file.
        - name: account
          projected:
            defaultMode: 288  # 0440
            sources:
              - serviceAccountToken: {path: token}
              - configMap:
                  name: kube-root-ca.crt
                  items: [{key: ca.crt, path: ca.crt}]
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 50Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ouro
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: ouro
