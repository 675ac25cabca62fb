{{- $name := include "hearsay.fullname" . }}
{{- $strategy := .Values.updateStrategy | default dict }}
{{- $rolling := dict }}
{{- range $key, $value := $strategy.rollingUpdate }}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $rolling $key $value }}{{ end }}
{{- end }}
{{- if not (has ($rolling.maxSurge | default 0 | toString) (list "0" "0%")) }}
{{- fail "updateStrategy: maxSurge must be 0, since two agents cannot share the data directory of a node" }}
{{- end }}
{{- if eq .Values.kind "DaemonSet" }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ toYaml $name }}
  labels: {{- include "hearsay.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "hearsay.selector" . | nindent 6 }}
  {{- with .Values.updateStrategy }}
  updateStrategy: {{- toYaml . | nindent 4 }}
  {{- end }}
  template: {{- include "hearsay.pod" . | nindent 4 }}
{{- else if eq .Values.kind "StatefulSet" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ toYaml $name }}
  labels: {{- include "hearsay.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-members
  replicas: {{ .Values.replicas }}
  # All start at once, even if some of them cannot.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "hearsay.selector" . | nindent 6 }}
  {{- /*
  OnDelete is refused beside the rollingUpdate that the API server adds by default. Server-side apply removes
  only what the chart has set, so the chart spells the default out. Other clients remove what is null.
  */}}
  {{- $type := $strategy.type | default "RollingUpdate" }}
  {{- $rolling = ternary (merge $rolling (dict "partition" 0)) nil (eq $type "RollingUpdate") }}
  updateStrategy: {{- merge (dict "type" $type) (omit $strategy "type" "rollingUpdate") | toYaml | nindent 4 }}
    rollingUpdate: {{ toJson $rolling }}
  template: {{- include "hearsay.pod" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with include "hearsay.text" .Values.storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ include "hearsay.text" .Values.storage | quote }}}}
---
# Drains of nodes take one pod after the other.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ toYaml $name }}
  labels: {{- include "hearsay.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "hearsay.selector" . | nindent 6 }}
{{- else }}
{{- fail "kind: want DaemonSet or StatefulSet" }}
{{- end }}
{{- include "hearsay.requireSingleCopy" . }}
{{- include "hearsay.keepProtections" . }}
{{- include "hearsay.requireRoomForMaps" . }}
{{- include "hearsay.requireMemoryForMaps" . }}
