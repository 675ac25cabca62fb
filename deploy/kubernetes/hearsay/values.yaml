# DaemonSet: an agent on each node, which the pods of that node ask for services.
# StatefulSet: a cluster of its own, such as an application that embeds hearsay.
kind: DaemonSet

# of the StatefulSet
replicas: 3

image:
  # where you have pushed the image that `make packages` makes
  repository: hearsay
  tag: latest
  pullPolicy: IfNotPresent
# secrets for a private registry, such as [{name: registry}]
imagePullSecrets: []

# The secret holds the key of the cluster, ring.key, and the token that writes need, token:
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

# The chart refuses an upgrade that turns off TLS, client certificates, ACLs or their enforcement, or require-token,
# unless this is true. Helm keeps it with the other values, so set it to false again afterwards.
allowWeakerSecurity: false

# Further settings of the agent, by their names in docs/reference/settings.md, such as log-level: debug, members-max: 1000,
# dns-recursors: [10.0.0.2:53] or dns-ttls: {web: 10s}. They replace what the chart would set, and ports and probes follow them.
settings: {}

# The StatefulSet asks for a volume of this size for each pod. An agent of the DaemonSet keeps
# its state in a directory of its node, which several releases can share.
storage: 1Gi
# Empty is the default class, and "-" is none. Kubernetes allows no change of size or class after the install.
storageClass: ""
hostPath: /var/lib/hearsay

# For clusters with members outside of Kubernetes that cannot reach the addresses of pods.
# Only for the DaemonSet.
hostNetwork: false

# How long a pod that is deleted goes on answering DNS and HTTP, while Kubernetes removes it from the Services.
# It needs Kubernetes 1.30, and is ignored before that.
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
