# Every feature of the chart, with values that YAML or Helm may mistake for something else.
replicas: 5
image: {repository: 'registry.example.com:5000/team/rollcall', tag: '1.10'}
imagePullSecrets: [{name: registry}]
settings:
  auth: on
  cache: 100000000
  limits: {requests-per-client: 10000000}
  tls: {max-handshakes: 7}
  ldap:
    url: ['ldaps://127.0.0.1']
    base: dc=example,dc=com
    group-filter: '(member:1.2.840.113556.1.4.1941:={dn})'
    roles: ['cn=研发 #1,dc=example,dc=com=dev']
mountSecrets: [ldap, 'login.example.com', '123']
site: {name: '01', follow: ['https://127.0.0.1:8848'], fallback: ['https://127.0.0.1:8848'], fallbackServices: ['*'], secretName: '789', privateCA: true}
tls: {enabled: true, only: true, secretName: '456'}
service: {type: LoadBalancer, port: 80, nodePort: 30848, annotations: {internal: 'true'}}
ingress: {enabled: true, className: nginx, host: '*.example.com', tlsSecretName: wildcard, annotations: {note: "two\nlines: {{ x }}"}}
networkPolicy: {enabled: true, from: [{namespaceSelector: {}}, {ipBlock: {cidr: 192.0.2.0/24}}]}
serviceMonitor: {enabled: true, labels: {release: '1'}, interval: 1m30s}
prometheusRule: {enabled: true, labels: {release: 'no'}}
persistence: {size: 1.5Ti, storageClass: fast}
resources: {limits: null}
podSecurityContext: {runAsUser: 1000680000, runAsGroup: null}
podLabels: {app.kubernetes.io/name: other, team: '007'}
podAnnotations: {sidecar.istio.io/inject: 'false'}
priorityClassName: high
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{operator: Exists}]
affinity: {nodeAffinity: {}}
topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]
extraEnv: [{name: TZ, value: Asia/Shanghai}]
extraVolumes: [{name: ca, configMap: {name: ca}}]
extraVolumeMounts: [{name: ca, mountPath: /etc/ca}]
