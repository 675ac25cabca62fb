{{- $name := include "hearsay.fullname" . }}
{{- $ports := include "hearsay.ports" . | fromJson -}}
# The addresses of all agents. Those that are not ready are listed, too: they have to find
# each other first.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  labels: {{- include "hearsay.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "hearsay.selector" . | nindent 4 }}
  ports:
    - {name: gossip, port: {{ $ports.gossip }}, protocol: TCP}
    - {name: gossip-udp, port: {{ $ports.gossip }}, protocol: UDP}
{{- if or $ports.http $ports.https $ports.dns }}
---
# What pods ask for services and the KV store{{ if eq .Values.kind "DaemonSet" }}: the agent of their own node{{ end }}.
apiVersion: v1
kind: Service
metadata:
  name: {{ toYaml $name }}
  labels: {{- include "hearsay.labels" . | nindent 4 }}
spec:
  {{- if eq .Values.kind "DaemonSet" }}
  internalTrafficPolicy: Local
  {{- if get (include "hearsay.settings" . | fromJson) "maps" }}
  # A pod has no other agent to ask, and its own serves everything else while its maps settle.
  publishNotReadyAddresses: true
  {{- end }}
  {{- else }}
  # Registrations and indexes belong to one agent.
  sessionAffinity: ClientIP
  {{- with include "hearsay.distribution" . }}
  trafficDistribution: {{ . }}
  {{- end }}
  {{- end }}
  selector: {{- include "hearsay.selector" . | nindent 4 }}
  ports:
    {{- if $ports.http }}
    - {name: http, port: 8500, targetPort: http, protocol: TCP}
    {{- end }}
    {{- if $ports.https }}
    - {name: https, port: 8501, targetPort: https, protocol: TCP}
    {{- end }}
    {{- if $ports.dns }}
    - {name: dns, port: 53, targetPort: dns, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
    {{- end }}
{{- end }}
{{- if and $ports.dns (eq .Values.kind "DaemonSet") }}
---
# DNS at any agent, for CoreDNS, which also runs on nodes that have none.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-dns
  labels: {{- include "hearsay.labels" . | nindent 4 }}
spec:
  {{- with include "hearsay.distribution" . }}
  trafficDistribution: {{ . }}
  {{- end }}
  selector: {{- include "hearsay.selector" . | nindent 4 }}
  ports:
    - {name: dns, port: 53, targetPort: dns, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
{{- end }}
