# Rollcall, a Job that lets a cluster go on with the volume of rollcall-2. Replace ID with the ID of that member.
# docs/kubernetes.md explains the steps before: the image and the Secret.
# `make generate` writes this file from the Helm chart.
apiVersion: batch/v1
kind: Job
metadata:
  name: rollcall-2-rec-dd0e
  labels:
    app.kubernetes.io/name: "rollcall"
    app.kubernetes.io/component: recover
spec:
  # The first attempts fail while the server still has the data directory.
  backoffLimit: 4
  template:
    metadata:
      labels:
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
    spec:
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: recover
          image: "registry.example.com/rollcall:v1.5.0"
          imagePullPolicy: IfNotPresent
          args: [members, recover, --data-dir=/var/lib/rollcall/data, "--voters=ID"]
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
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-rollcall-2}
