# docs/guide/kubernetes.md shows how to use these values, and `helm template` checks them.

# For a parent chart whose dependency has `condition: paxledger.enabled`.
enabled: true

image:
  repository: paxledger
  # By default, the version of this chart.
  tag: ""
  # By default, Kubernetes chooses it by the tag.
  pullPolicy: ""
  # The names of Secrets for the registry.
  pullSecrets: []

# The number of nodes: 1, 3, 5, 7 or 9. It cannot change later.
size: 3

# With false, empty nodes wait for deploy/kubernetes-restore or deploy/kubernetes-found.
found: true

# The volume of each node. Kubernetes refuses a later change of these values.
storage:
  size: 20Gi
  # By default, the default StorageClass.
  className: ""

# The resources of each node. A limit of 2Gi allows 496 MiB of data (docs/reference/memory.md).
# The requests fit a laptop. In production, request a whole core and all of the limit.
resources:
  requests: {cpu: 100m, memory: 512Mi}
  limits: {memory: 2Gi}

# With `required`, two nodes never share a machine, or whatever else topologyKey names.
antiAffinity: preferred
topologyKey: kubernetes.io/hostname

# These hold for all pods.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# The id of the user and the group of all pods. With `assigned`, the platform chooses it, as OpenShift demands.
# The files on the volumes belong to this user, so it cannot change later.
runAs: 900

# Settings of cluster.yaml, such as `history: 30d` (docs/reference/configuration.md).
settings: {}

# Each user gets the Secret RELEASE-user-NAME. For example, `app: {role: write, prefix: app/}`.
# A user that you take out is revoked.
users: {}

# Fronts serve the API of etcd at https://RELEASE-etcd:2379, to clients with the Secret RELEASE-etcd-client.
fronts:
  enabled: false
  # Set it once etcd's authentication is on. A new pod cannot know that it was, as after the restore of an older backup.
  requireAuth: false
  replicas: 2
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 2Gi}

# A front serves ZeroMQ programs at tcp://RELEASE-zeromq:PORT. It needs settings.history.
zeromq:
  # As in cluster.yaml, but with `port` in place of `bind`. For example, `- {topic: scans, port: 5577}`.
  # `curve` names a Secret with front.key_secret, and with the programs' public keys as NAME.key.
  entries: []
  # The front's user may use only keys and topics that begin with this. It cannot change later.
  prefix: ""
  # Pods with the label RELEASE-zeromq-client=true may connect, and these peers of a NetworkPolicy.
  allowFrom: []
  replicas: 1
  # The journal keeps the messages that wait for the cluster. All pods of the front share its volume.
  storage:
    size: 10Gi
    className: ""
  # With a class that several machines can mount (ReadWriteMany), the pods may run on several.
  sharedStorage: false
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}

# A CronJob runs `paxledger backup --history` (docs/guide/backup.md).
backups:
  enabled: false
  schedule: "17 * * * *"
  keep: 4
  newAfter: 7d
  storage:
    size: 100Gi
    className: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 2Gi}

# These objects need the Prometheus Operator.
monitoring:
  enabled: false
  interval: 30s
  # The alerts cover all clusters that a Prometheus watches, so one release with them is enough.
  alerts: true
  # The labels by which your Prometheus selects monitors and rules.
  labels: {}

# Makes a new cluster the mirror of an etcd (docs/guide/mirror.md).
mirror:
  # The URLs of etcd's members. Without any, the cluster is not a mirror.
  from: []
  user: ""
  # A Secret of yours. The next four values name entries of it.
  secret: ""
  cacert: ""
  cert: ""
  key: ""
  passwordFile: ""
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 512Mi}
