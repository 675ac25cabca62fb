---
# Drains of nodes take one pod after the other.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: hearsay
  labels:
    app.kubernetes.io/name: hearsay
    app.kubernetes.io/instance: hearsay
    app.kubernetes.io/managed-by: Helm
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: hearsay
      app.kubernetes.io/instance: hearsay
---
# The addresses of all agents. Those that are not ready are listed, too: they have to find
# each other first.
apiVersion: v1
kind: Service
metadata:
  name: hearsay-members
  labels:
    app.kubernetes.io/name: hearsay
    app.kubernetes.io/instance: hearsay
    app.kubernetes.io/managed-by: Helm
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: hearsay
    app.kubernetes.io/instance: hearsay
  ports:
    - {name: gossip, port: 7946, protocol: TCP}
    - {name: gossip-udp, port: 7946, protocol: UDP}
---
# What pods ask for services and the KV store.
apiVersion: v1
kind: Service
metadata:
  name: hearsay
  labels:
    app.kubernetes.io/name: hearsay
    app.kubernetes.io/instance: hearsay
    app.kubernetes.io/managed-by: Helm
spec:
  # Registrations and indexes belong to one agent.
  sessionAffinity: ClientIP
  selector:
    app.kubernetes.io/name: hearsay
    app.kubernetes.io/instance: hearsay
  ports:
    - {name: http, port: 8500, targetPort: http, protocol: TCP}
    - {name: dns, port: 53, targetPort: dns, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: hearsay
  labels:
    app.kubernetes.io/name: hearsay
    app.kubernetes.io/instance: hearsay
    app.kubernetes.io/managed-by: Helm
spec:
  serviceName: hearsay-members
  replicas: 3
  # All start at once, even if some of them cannot.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: hearsay
      app.kubernetes.io/instance: hearsay
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {"partition":0}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: hearsay
        app.kubernetes.io/instance: hearsay
    spec:
      automountServiceAccountToken: false
      # Kubernetes would add variables that begin with the name of each service.
      enableServiceLinks: false
      # After the delay the agent leaves gracefully within 5 s, and then saves its state.
      terminationGracePeriodSeconds: 35
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: hearsay
              app.kubernetes.io/instance: hearsay
      containers:
        - name: agent
          image: "hearsay:latest"
          imagePullPolicy: IfNotPresent
          args: ["agent"]
          env:
            - name: HEARSAY_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: HEARSAY_ADVERTISE
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            # Kubernetes 1.35 and later copy this label from the node.
            - name: HEARSAY_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: HEARSAY_DATA, value: "/var/lib/hearsay"}
            - {name: HEARSAY_DATA_OWNER, value: "volume"}
            - {name: HEARSAY_DNS, value: ":8600"}
            - {name: HEARSAY_HTTP, value: ":8500"}
            - {name: HEARSAY_HTTP_HOSTS, value: "hearsay hearsay.default hearsay.default.svc hearsay.default.svc.cluster.local $(HEARSAY_NAME).hearsay-members $(HEARSAY_NAME).hearsay-members.default"}
            - {name: HEARSAY_JOIN, value: "hearsay-members"}
            - {name: HEARSAY_SECRET, value: "/etc/hearsay"}
            - {name: HEARSAY_STRICT_READY, value: "true"}
            - {name: HEARSAY_TOKEN_FILE, value: "/etc/hearsay/token"}
          ports:
            - {name: gossip, containerPort: 7946, protocol: TCP}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            - {name: http, containerPort: 8500, protocol: TCP}
            - {name: dns, containerPort: 8600, protocol: UDP}
            - {name: dns-tcp, containerPort: 8600, protocol: TCP}
          # Ready once it has the cluster's data. Clients wait for this probe after each restart, so it runs often.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 1
            failureThreshold: 15
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Clients are sent to this pod until all nodes have heard that it ends. So it goes on answering meanwhile.
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secret, mountPath: /etc/hearsay, readOnly: true}
            - {name: data, mountPath: /var/lib/hearsay}
      volumes:
        - name: secret
          secret: {secretName: "hearsay", defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: "1Gi"}}
