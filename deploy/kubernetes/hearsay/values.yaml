# DaemonSet: an agent on each node, which the pods of that node ask for services.
# StatefulSet: a cluster of its own, such as an application that embeds hearsay.
kind: DaemonSet

# By default, the objects are named after the release. nameOverride changes that name to RELEASE-NAME, unless the
# release's name already contains NAME, and fullnameOverride replaces the whole name. Set either value if the chart
# is a dependency of another chart. In the templates of that chart, {{ include "hearsay.fullname" .Subcharts.hearsay }} is
# the name of the agents' Service, and Helm prints this chart's warnings only with --render-subchart-notes.
#
# An installed release keeps its names, so to rename the objects, uninstall the release and install it again. A
# DaemonSet then finds its data again, but a StatefulSet gets new volumes, so back up and restore its data. Tools that
# rely on helm template cannot see the installed names. With those tools, never change an override after the
# installation.
nameOverride: ""
fullnameOverride: ""

# of the StatefulSet
replicas: 3

image:
  # where you have pushed the image that `make packages` makes
  repository: hearsay
  tag: latest
  pullPolicy: IfNotPresent
# secrets for a private registry, such as [{name: registry}]
imagePullSecrets: []

# The secret holds the key of the cluster, ring.key, and the token for writes and for reading keys, token:
#   hearsay init --dir secret
#   head -c 24 /dev/urandom | base64 | tr -d '\n' > secret/token
#   kubectl create secret generic hearsay --from-file=secret
secret: hearsay

# With a secret of type kubernetes.io/tls, such as cert-manager makes, pods reach the agents at https://hearsay:8501.
# Its certificate needs the names of that service. Agents take a renewed one without a restart.
tls:
  secret: ""
  # Clients need a certificate that a CA in ca.crt of that secret has signed.
  clientCA: false
  # Keep http://hearsay:8500 open to pods, until all of them use TLS.
  plaintext: false

# What agents do with policies and tokens: off, log or enforce (docs/tokens.md). The token in the secret is the
# management token.
acl: "off"
# DNS and requests without a token get the rights of default-token in the secret, not those of the anonymous token.
aclDefaultToken: false
# Unless ACLs are enforced, a pod without a token reads only services, members and metrics. Pods in these networks, such as
# [10.244.0.0/16], may also read all keys, backups, messages and the log.
httpReadNetworks: []

# DNS answers with the instances in the agent's zone, if any are usable. A zone with few instances then takes all of its
# own traffic. From Kubernetes 1.31 on, the Services also prefer agents in the caller's zone. If CoreDNS forwards the
# queries, its pod is the caller, so it must run in each zone, and its own Service must prefer the zone too.
dnsPreferZone: false

# Sharded maps that the agents hold (docs/maps.md). Each is a name, or has options:
#   [carts, {name: pages, cache: true, copies: 1, ttl: 5m, maxBytes: 256Mi, nearTTL: 1s}]
# nearTTL is how long an agent may repeat what it has read from a cache, without asking the key's owner.
# maxBytes is the memory for the map at each agent. Set resources.limits.memory to 1.5 times their sum plus 64Mi, or the maps may get
# less. The chart refuses a sum above that limit. The maps without maxBytes share half of the limit, and take at most 1Gi each.
# Unless a map is a cache, its files take up to three times its memory, so the chart refuses a StatefulSet whose storage is too
# small. One map with the default limit needs 5Gi.
maps: []

# An existing etcd cluster, from which the agents serve sessions, locks and transactions.
etcd:
  # The client URLs of its members, such as [https://etcd-0.etcd:2379, https://etcd-1.etcd:2379].
  urls: []
  # The keys below these prefixes are stored in etcd, such as [locks/].
  prefixes: []
  # The prefix of everything that the agents store in etcd. Clusters that share an etcd need different roots.
  root: ""
  # An existing Secret with the CA certificate that verifies etcd, and the name of its entry in that Secret.
  caSecret: ""
  caKey: ca.crt
  # An existing Secret of type kubernetes.io/tls with the agents' client certificate.
  clientSecret: ""
  # An etcd user, an existing Secret with the user's password, and the name of its entry in that Secret.
  user: ""
  passwordSecret: ""
  passwordKey: password

# The chart refuses an upgrade that turns off TLS, client certificates, ACLs or their enforcement, require-token or etcd,
# unless this is true. Helm keeps it with the other values, so set it to false again afterwards.
allowWeakerSecurity: false

# Further settings of the agent, by their names in docs/reference/settings.md, such as log-level: debug, members-max: 1000,
# dns-recursors: [10.0.0.2:53] or dns-ttls: {web: 10s}. They replace what the chart would set, and ports and probes follow them.
# Clients still connect to ports 8500, 8501 and 53 of the Service. A list in join must include the Service RELEASE-members.
# Quote strings that YAML would read as a boolean or a number, as in zone: "no". Kubernetes expands variables, so
# $(HEARSAY_ADVERTISE) is the pod's address, which needs brackets before a port if it is IPv6. Write $$( for a literal $(.
# The zone comes from the pod's label, which Kubernetes 1.34 sets only with the feature gate PodTopologyLabelsAdmission.
settings: {}

# The StatefulSet asks for a volume of this size for each pod. An agent of the DaemonSet keeps
# its state in a directory of its node, which several releases can share.
storage: 1Gi
# Empty is the default class, and "-" is none. Kubernetes allows no change of size or class after the install.
storageClass: ""
# If one release must not be able to read another release's data, give each its own hostPath. A DaemonSet with a new
# release name or namespace takes over the data of an uninstalled release only if that release was the first to store
# data on those nodes. Otherwise, set settings.data-owner to the previous RELEASE.NAMESPACE, and keep that setting from
# then on. In both cases, the new release needs the previous release's ring.key.
hostPath: /var/lib/hearsay

# For clusters with members outside of Kubernetes that cannot reach the addresses of pods.
# Only for the DaemonSet.
hostNetwork: false

# How long a pod that is deleted goes on answering DNS and HTTP, while Kubernetes removes it from the Services.
# It needs Kubernetes 1.30, and is ignored before that. In the plain manifests, remove the lifecycle section on older versions.
stopDelaySeconds: 5

# Of the DaemonSet or StatefulSet, such as {type: OnDelete} or {rollingUpdate: {maxUnavailable: 10%}}. By default one pod is replaced at a time.
updateStrategy: {}
# With system-node-critical, a node that is short of memory evicts other pods before their agent.
priorityClassName: ""

resources: {}
tolerations: []
nodeSelector: {}
affinity: {}
# They replace the StatefulSet's spread over nodes. One without a labelSelector selects the pods of this release.
topologySpreadConstraints: []
podAnnotations: {}
podLabels: {}
# An existing account, as for the credentials of a cloud. The agent itself does not use the API of Kubernetes.
serviceAccountName: ""

# Added to the pod and to the agent's container as they are: for service files, or the program of a seed command.
extraVolumes: []
extraVolumeMounts: []
extraEnv: []
initContainers: []
