# 1, or 3 and more. Before you lower it, remove the nodes from the cluster: see docs/deployment.md.
replicas: 3

image:
  # Build packaging/Dockerfile and push it to a registry of yours.
  repository: sightline
  # Empty for the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # As in [{name: my-registry}].
  pullSecrets: []

# A Secret with the entries `cluster-key` (openssl rand -base64 32) and `password`. If empty, the chart generates one. Set it if
# you deploy the output of `helm template`, as Argo CD does: each rendering would generate another key.
existingSecret: ""

# A Secret of type kubernetes.io/tls for both client ports. If empty, each node has a self-signed certificate.
tlsSecret: ""

# Keys of the configuration file, as `sightline config` prints them. A change restarts the nodes one at a time.
settings:
  log_format: json

# More environment variables, such as SIGHTLINE_S3_SECRET_KEY from a Secret.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Kubernetes does not let an upgrade change these.
persistence:
  size: 50Gi
  # Empty for the default class.
  storageClass: ""

# The server's memory_limit is 60% of the memory limit, unless `settings` has one.
resources:
  requests:
    cpu: "1"
    memory: 4Gi
  limits:
    memory: 4Gi

# Nodes that store nothing, and run parts of large queries. They need parts_url, in `settings` or `extraEnv`.
compute:
  enabled: false
  # Unless autoscaling is enabled.
  replicas: 2
  # It needs the metrics server.
  autoscaling:
    enabled: true
    minReplicas: 1
    maxReplicas: 8
    # Percent of the requested CPU.
    targetCPUUtilizationPercentage: 60
    # A pod that leaves takes its cache with it, so the load must have been low for this long.
    scaleDownDelaySeconds: 600
  resources:
    requests:
      cpu: "2"
      memory: 4Gi
    limits:
      memory: 4Gi
  # For the cache of parts and for spills. The pod is evicted if they outgrow it.
  scratchSize: 20Gi
  # As environment variables, so that they override `settings` and ALTER SYSTEM.
  settings:
    part_cache_size: 10GiB
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

service:
  type: ClusterIP
  annotations: {}

networkPolicy:
  enabled: true
  # Who may reach the PostgreSQL and HTTP ports; by default all pods of the namespace. An empty list admits nobody.
  clients:
    - podSelector: {}

# "preferred" or "required": whether two nodes may run on one machine if there is no other.
antiAffinity: preferred
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  # Otherwise each start would open the data directory to the group again.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# A node hands its groups over for up to 15 seconds, and then closes its store. A compute node waits 60 for its work.
terminationGracePeriodSeconds: 90

# "[::]" where pods have IPv6 addresses.
listenHost: 0.0.0.0
clusterDomain: cluster.local
