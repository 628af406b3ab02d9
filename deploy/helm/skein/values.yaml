# With autoscaling, this is the smallest number.
replicas: 3

image:
  # Required. No image is published, so build deploy/Containerfile and push it to your registry.
  repository: ""
  # Default: the chart's appVersion. Quote a tag such as "1.0" or "007", which YAML would change.
  tag: ""
  # A digest, such as sha256:…, replaces the tag.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Clusters that share a NATS account need different names.
cluster: default

nats:
  # Required, unless urlsSecret is set. The servers need JetStream, with a max_file_store of 2GB or more.
  urls: []
  # The size limits of streams, such as { data: 50GiB, nodes: 4GiB }. By default they share what NATS offers.
  storage: {}
  # A Secret with the URLs, separated by commas, for URLs that contain a password. It replaces urls.
  urlsSecret: { secretName: "", key: nats-urls }
  # A Secret with a .creds file or an nkey seed.
  credentials: { secretName: "", key: nats.creds }
  # A Secret with the certificate authorities that verify the servers.
  ca: { secretName: "", key: ca.crt }

# Required. The Secret with which nodes join. The chart does not generate it, so that it outlives the release.
joinSecret: { secretName: "", key: join-secret }

# An optional Secret with a key that encrypts the cluster's keys on the volumes. See docs/guides/encryption.md.
masterKey: { secretName: "", key: master-key }

# The address of the HTTP API and the metrics port. Use "::" in an IPv6 cluster.
bindAddress: 0.0.0.0

http:
  # The API is plain HTTP. Terminate TLS in an ingress, a gateway or a service mesh.
  port: 7420
  # The public host names of the API. The names of the Service and of the pod are always accepted.
  names: []
  # The callback URLs of workflows start with this. Default: https:// and the first of the names.
  # Without either value, a workflow that calls ctx.callback is paused.
  publicUrl: ""
  # The content of the login file, with which people log in through OpenID Connect. See docs/guides/access.md.
  login: {}
  # A Secret with the client secret for that provider.
  loginSecret: { secretName: "", key: client-secret }
  # The addresses or ranges of the proxies, if a request passes more than one.
  trustedProxies: []
  # Records reads in the audit log, like changes.
  auditReads: false

# The Service of the HTTP API.
service:
  # NodePort and LoadBalancer expose plain HTTP, and so API keys, unless the load balancer terminates TLS.
  type: ClusterIP
  annotations: {}

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

metrics:
  # This must differ from http.port.
  port: 9464
  # These two need the Prometheus Operator. The labels are those by which your Prometheus selects them.
  serviceMonitor: { enabled: false, interval: 15s, labels: {} }
  # The rules of `skein slo rules`. For other objectives, pass its output with --set-file metrics.rules.text=FILE.
  rules: { enabled: false, labels: {}, text: "" }

sandbox:
  # The Pod Security level that the namespace enforces: privileged, baseline or restricted. The pods get the
  # strongest sandbox that it allows. docs/guides/containers.md says what each level loses.
  podSecurity: privileged
  # true: sandbox hosts get namespaces of their own. This needs the seccomp profile on every Kubernetes node.
  # false: the pods use only defaults and meet every level, and hosts share the pod's network.
  namespaces: true
  # Puts each pod in a user namespace. Turn it off if your container runtime or your volumes do not support that.
  userNamespaces: true
  # An AppArmor profile on the Kubernetes nodes that allows mounts. Default: none at the level privileged, and otherwise the runtime's.
  appArmorProfile: ""
  # Where deploy/seccomp.json is installed, relative to the kubelet's seccomp folder.
  seccompProfile: profiles/skein.json

persistence:
  # The volume holds the node's key and its caches. Without it, every new pod adds a member, and the
  # old ones stay for 30 days (SKEIN_KEEP_MEMBERS).
  enabled: true
  size: 20Gi
  storageClass: ""

scaleDown:
  # Deletes the volume of a surplus pod, and removes its member after an hour. Autoscaling implies this.
  # Setting replicas to 0 in these values keeps all volumes, but `kubectl scale` does not.
  cleanUp: false

# Adds pods while work waits for capacity. This needs an adapter that serves the pods' Prometheus metrics as custom metrics.
autoscaling:
  enabled: false
  maxReplicas: 10
  # How long the oldest waiting run or call of a node may have waited, on average over the nodes.
  backlogAgeSeconds: 5

networkPolicy:
  enabled: false
  # The peers that may reach each port, as in a NetworkPolicy. Default: any.
  httpFrom: []
  metricsFrom: []
  # Egress rules for NATS, the identity provider and whatever your code calls. The pods can always reach each other and DNS.
  # Default: egress is not restricted.
  egress: []

termination:
  # The node keeps serving for this long, while proxies stop sending it requests.
  delaySeconds: 5
  # The time after the delay. A node drains for up to 25 s, and then shuts down.
  shutdownSeconds: 45

# How long a node may take to start before it is restarted.
startupSeconds: 600

disruptionBudget:
  enabled: true
  maxUnavailable: 1

resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 4Gi }

# More flags of `skein node`, and more variables. See docs/reference/settings.md.
# A variable in extraEnv replaces the chart's variable of that name. One from extraEnvFrom does not.
extraArgs: []
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

podAnnotations: {}
# These cannot replace the selector labels, app.kubernetes.io/name and app.kubernetes.io/instance.
podLabels: {}
serviceAccountName: ""
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Default: pods prefer different Kubernetes nodes.
affinity: {}
topologySpreadConstraints: []
