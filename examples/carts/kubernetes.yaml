# Runs carts in Kubernetes 1.30 or later; docs/kubernetes.md has the commands. Replace the image with one whose entry point is
# the program, built with CGO_ENABLED=0.
---
# Clients use this Service, which leads only to pods that are ready.
apiVersion: v1
kind: Service
metadata: {name: carts}
spec:
  selector: {app: carts}
  ports: [{name: http, port: 80, targetPort: http}]
---
# The instances find each other through this one. It must list pods that are not ready, since a pod needs the others to become ready.
apiVersion: v1
kind: Service
metadata: {name: carts-members}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: carts}
  ports:
    - {name: gossip, port: 7946, protocol: TCP}
    - {name: gossip-udp, port: 7946, protocol: UDP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: carts}
spec:
  serviceName: carts-members
  replicas: 3
  # After a stop of all pods, the first one waits for the disks of the others. The default policy would not start those before it is ready.
  # A rollout still replaces one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: carts}
  template:
    metadata:
      labels: {app: carts}
    spec:
      automountServiceAccountToken: false
      # The sum of preStop, 26 s for requests and the hand-over of the carts, and 6 s for the node's goodbye, with some to spare.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532 # lets the program read the key and write to the volume
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: carts}}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: carts}}
      containers:
        - name: carts
          image: registry.example.org/carts:1
          args:
            - -name=$(POD)
            - -zone=$(ZONE)
            - -bind=:7946
            - -advertise=$(POD_IP)
            - -join=carts-members:7946
            - -http=:8080
            - -secret=/etc/carts
            - -data=/var/lib/carts
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            # The copies of a cart go to different zones. Kubernetes 1.35 and later copy this label from the node.
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
          ports:
            - {name: http, containerPort: 8080}
            - {name: gossip, containerPort: 7946, protocol: TCP}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          # It succeeds once WaitSettled has returned, so a rollout stops the next pod only when this one has its share again.
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 1
            failureThreshold: 15
          # Clients are sent to this pod until all nodes have heard that it ends. So it goes on answering meanwhile.
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secret, mountPath: /etc/carts, readOnly: true}
            - {name: data, mountPath: /var/lib/carts}
      volumes:
        - name: secret
          secret: {secretName: carts, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        # A map's files take up to three times its MaxBytes, which is 1 GiB by default, and it leaves 1 GiB to the node.
        resources: {requests: {storage: 5Gi}}
---
# Drains of nodes take one pod after the other.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: carts}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: carts}
