# Rollcall, three servers that work as one. A node or a pod may fail without an interruption.
# docs/kubernetes.md explains the steps before: the image and the Secret.
# `make generate` writes this file from the Helm chart.
# Most members have to run, so one may be evicted at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "rollcall"
  labels:
    app.kubernetes.io/name: rollcall
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app.kubernetes.io/name: "rollcall"}}
---
# List every pod here, and give their number. Otherwise empty pods can form a second cluster beside those with data.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rollcall-members
  labels:
    app.kubernetes.io/name: "rollcall"
data:
  ROLLCALL_JOIN: "rollcall-0.rollcall-members:7848,rollcall-1.rollcall-members:7848,rollcall-2.rollcall-members:7848"
  ROLLCALL_BOOTSTRAP_EXPECT: "3"
---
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
# The names of the members. They find each other before they are ready, so not-ready ones have
# to be in the DNS.
apiVersion: v1
kind: Service
metadata:
  name: rollcall-members
  labels:
    app.kubernetes.io/name: "rollcall"
  annotations:
    config.linkerd.io/opaque-ports: "9848"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: "rollcall"}
  ports:
    - {name: members, port: 7848, appProtocol: tcp}
    # A member that stops sends its clients to these names, and a service mesh knows only declared ports.
    - {name: http-clients, port: 8848}
    - {name: grpc-clients, port: 9848, appProtocol: tcp}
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
  selector: {app.kubernetes.io/name: "rollcall"}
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
  serviceName: "rollcall-members"
  replicas: 3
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
        config.linkerd.io/skip-inbound-ports: "7848"
        config.linkerd.io/skip-outbound-ports: "7848"
        traffic.sidecar.istio.io/excludeInboundPorts: "7848"
        traffic.sidecar.istio.io/excludeOutboundPorts: "7848"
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
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app.kubernetes.io/name: "rollcall"}}
      containers:
        - name: rollcall
          image: "registry.example.com/rollcall:v1.5.0"
          imagePullPolicy: IfNotPresent
          args:
            - serve
            - --config=/etc/rollcall/config/rollcall.yaml
            # A folder of its own, because the root of a new volume may hold lost+found.
            - --data-dir=/var/lib/rollcall/data
            # Where clients reach this member, whatever their namespace is.
            - --advertise=$(POD_NAME).rollcall-members.$(POD_NAMESPACE).svc:8848
            - --cluster-listen=:7848
            - --cluster-advertise=$(POD_NAME).rollcall-members:7848
            - --cluster-secret-file=/etc/rollcall/secrets/cluster-secret
          # join and bootstrap-expect are not in this template, so that a change of replicas restarts no pod.
          envFrom:
            - configMapRef: {name: rollcall-members}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          ports:
            - {name: http, containerPort: 8848}
            - {name: grpc, containerPort: 9848}
            - {name: members, containerPort: 7848}
          # The server answers until all nodes have stopped sending it new connections. This needs Kubernetes 1.30.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          # Reading a large data directory may take a while.
          startupProbe:
            # With strict, a member that finds no leader has not started, so a faulty rollout stops at it.
            httpGet: {path: '/readyz?strict', port: http}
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
