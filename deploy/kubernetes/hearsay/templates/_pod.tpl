{{- define "selector" -}}
app.kubernetes.io/name: hearsay
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "labels" -}}
{{ include "selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- /* Not empty if pods may use HTTP without TLS. */}}
{{- define "plaintext" -}}
{{- if or (not .Values.tls.secret) .Values.tls.plaintext }}true{{ end }}
{{- end }}

{{- define "pod" -}}
{{- $daemon := eq .Values.kind "DaemonSet" -}}
{{- $tls := .Values.tls -}}
{{- $plaintext := include "plaintext" . -}}
{{- /* YAML reads off without quotes as false. */}}
{{- $acl := .Values.acl | default "off" | toString | lower -}}
{{- if not (has $acl (list "off" "log" "enforce")) }}{{ fail "acl: want off, log or enforce" }}{{ end -}}
{{- if and $tls.clientCA (not $tls.secret) }}{{ fail "tls.clientCA needs tls.secret" }}{{ end -}}
metadata:
  labels: {{- include "selector" . | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  automountServiceAccountToken: false
  # Kubernetes would add variables that begin with the name of each service.
  enableServiceLinks: false
  {{- if and $daemon .Values.hostNetwork }}
  hostNetwork: true
  dnsPolicy: ClusterFirstWithHostNet
  {{- end }}
  # The agent says goodbye within 5 s, and then saves its state.
  terminationGracePeriodSeconds: 30
  securityContext:
    {{- if $daemon }}
    # Root, since the folder of the node belongs to root, but without any of its rights.
    runAsUser: 0
    {{- else }}
    runAsNonRoot: true
    runAsUser: 65532
    {{- end }}
    runAsGroup: 65532
    fsGroup: 65532
    seccompProfile: {type: RuntimeDefault}
  {{- if not $daemon }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "selector" . | nindent 10 }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: agent
      image: {{ printf "%s:%s" .Values.image.repository .Values.image.tag | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: [agent]
      env:
        - name: HEARSAY_NAME
          valueFrom: {fieldRef: {fieldPath: {{ if $daemon }}spec.nodeName{{ else }}metadata.name{{ end }}}}
        - name: HEARSAY_ADVERTISE
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        # Newer versions of Kubernetes copy this label from the node.
        - name: HEARSAY_ZONE
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
        - {name: HEARSAY_JOIN, value: {{ .Release.Name }}-members}
        - {name: HEARSAY_SECRET, value: /etc/hearsay}
        - {name: HEARSAY_TOKEN_FILE, value: /etc/hearsay/token}
        - {name: HEARSAY_DATA, value: /var/lib/hearsay}
        {{- if $tls.secret }}
        # Commands in the container use the first address.
        - {name: HEARSAY_HTTP, value: "{{ if not $plaintext }}127.0.0.1{{ end }}:8500,https://:8501"}
        - {name: HEARSAY_TLS_CERT, value: /etc/hearsay-tls/tls.crt}
        - {name: HEARSAY_TLS_KEY, value: /etc/hearsay-tls/tls.key}
        {{- if $tls.clientCA }}
        - {name: HEARSAY_TLS_CLIENT_CA, value: /etc/hearsay-tls/ca.crt}
        {{- end }}
        {{- else }}
        - {name: HEARSAY_HTTP, value: ":8500"}
        {{- end }}
        - {name: HEARSAY_HTTP_HOSTS, value: "{{ .Release.Name }} {{ .Release.Name }}.{{ .Release.Namespace }} {{ .Release.Name }}.{{ .Release.Namespace }}.svc {{ .Release.Name }}.{{ .Release.Namespace }}.svc.cluster.local"}
        - {name: HEARSAY_DNS, value: ":8600"}
        {{- if ne $acl "off" }}
        - {name: HEARSAY_ACL, value: {{ $acl }}}
        {{- if .Values.aclDefaultToken }}
        - {name: HEARSAY_ACL_DEFAULT_TOKEN_FILE, value: /etc/hearsay/default-token}
        {{- end }}
        {{- end }}
        {{- range $name, $value := .Values.settings }}
        - {name: HEARSAY_{{ $name | upper | replace "-" "_" }}, value: {{ $value | toString | quote }}}
        {{- end }}
      ports:
        - {name: gossip, containerPort: 7946, protocol: TCP}
        - {name: gossip-udp, containerPort: 7946, protocol: UDP}
        {{- if $plaintext }}
        - {name: http, containerPort: 8500, protocol: TCP}
        {{- end }}
        {{- if $tls.secret }}
        - {name: https, containerPort: 8501, protocol: TCP}
        {{- end }}
        - {name: dns, containerPort: 8600, protocol: UDP}
        - {name: dns-tcp, containerPort: 8600, protocol: TCP}
      # Ready once it has met another agent, or there is none to meet.
      readinessProbe:
        {{- if $plaintext }}
        httpGet: {path: /readyz, port: http}
        {{- else if $tls.clientCA }}
        # The kubelet has no client certificate.
        exec: {command: [/usr/bin/hearsay, info, --ready]}
        timeoutSeconds: 5
        {{- else }}
        httpGet: {path: /readyz, port: https, scheme: HTTPS}
        {{- end }}
        periodSeconds: 5
      livenessProbe:
        {{- if $plaintext }}
        httpGet: {path: /healthz, port: http}
        {{- else if $tls.clientCA }}
        tcpSocket: {port: https}
        {{- else }}
        httpGet: {path: /healthz, port: https, scheme: HTTPS}
        {{- end }}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      {{- with .Values.resources }}
      resources: {{- toYaml . | nindent 8 }}
      {{- end }}
      volumeMounts:
        - {name: secret, mountPath: /etc/hearsay, readOnly: true}
        {{- if $tls.secret }}
        - {name: tls, mountPath: /etc/hearsay-tls, readOnly: true}
        {{- end }}
        - {name: data, mountPath: /var/lib/hearsay}
  volumes:
    - name: secret
      secret: {secretName: {{ .Values.secret }}, defaultMode: 0440}
    {{- if $tls.secret }}
    - name: tls
      secret: {secretName: {{ $tls.secret }}, defaultMode: 0440}
    {{- end }}
    {{- if $daemon }}
    - name: data
      hostPath: {path: {{ .Values.hostPath }}, type: DirectoryOrCreate}
    {{- end }}
{{- end }}
