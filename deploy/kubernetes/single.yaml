# Rollcall, one server with a volume of its own. While it restarts, clients use what they know.
# docs/kubernetes.md explains the steps before: the image and the Secret.
# `make generate` writes this file from the Helm chart.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "rollcall"
  labels:
    app.kubernetes.io/name: "rollcall"
data:
  rollcall.yaml: |
    admin-password-file: /etc/rollcall/secrets/admin-password
    # With the Secret "rollcall-tls", clients can use TLS on the same ports:
    #tls: {cert: /etc/rollcall/tls/tls.crt, key: /etc/rollcall/tls/tls.key}
---
# What clients connect to. SDKs of 2.x and 3.x add 1000 to the port for gRPC.
apiVersion: v1
kind: Service
metadata:
  name: "rollcall"
  labels:
    app.kubernetes.io/name: rollcall
  annotations:
    config.linkerd.io/opaque-ports: "9848"
spec:
  type: ClusterIP
  # Further pods of a scaled StatefulSet would be independent, empty servers.
  selector: {app.kubernetes.io/name: "rollcall", statefulset.kubernetes.io/pod-name: "rollcall-0"}
  ports:
    - {name: http, port: 8848, targetPort: http}
    # With tcp, a service mesh forwards whole connections. SDKs fail if it balances their requests.
    - {name: grpc, port: 9848, targetPort: grpc, appProtocol: tcp}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "rollcall"
  labels:
    app.kubernetes.io/name: rollcall
spec:
  serviceName: "rollcall"
  replicas: 1
  # New members wait for each other, so all have to start at once. And only so is a pod that does
  # not become ready replaced when the manifest is corrected.
  podManagementPolicy: Parallel
  # Without a partition, the first pod keeps its earlier revision if it is deleted while a rollout is stuck.
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {app.kubernetes.io/name: "rollcall"}}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rollcall
      annotations:
        config.linkerd.io/opaque-ports: "9848"
    spec:
      # Without it, Kubernetes sets variables that look like settings of Rollcall.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: rollcall
          image: "registry.example.com/rollcall:v1.5.0"
          imagePullPolicy: IfNotPresent
          args:
            - serve
            - --config=/etc/rollcall/config/rollcall.yaml
            # A folder of its own, because the root of a new volume may hold lost+found.
            - --data-dir=/var/lib/rollcall/data
          ports:
            - {name: http, containerPort: 8848}
            - {name: grpc, containerPort: 9848}
          # Reading a large data directory may take a while.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/rollcall}
            - {name: config, mountPath: /etc/rollcall/config}
            - {name: secrets, mountPath: /etc/rollcall/secrets}
            - {name: tls, mountPath: /etc/rollcall/tls}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: "rollcall"}
        - name: secrets
          secret: {secretName: "rollcall", defaultMode: 0440}
        - name: tls
          secret: {secretName: "rollcall-tls", defaultMode: 0440, optional: true}
        # A server that cannot write to its volume runs from a copy here, so a size limit would get it evicted.
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    # Kubernetes adds apiVersion and kind, so without them Argo CD may report a difference.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 2Gi}}
