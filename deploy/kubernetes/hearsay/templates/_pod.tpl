{{- define "hearsay.pod" -}}
{{- $daemon := eq .Values.kind "DaemonSet" -}}
{{- $tls := .Values.tls | default dict -}}
{{- $settings := include "hearsay.settings" . | fromJson -}}
{{- $ports := include "hearsay.ports" . | fromJson -}}
{{- $etcdFiles := include "hearsay.etcdFiles" . | fromJson -}}
{{- /* The kubelet has no client certificate. */}}
{{- $https := and $ports.https (not (get $settings "tls-client-ca")) -}}
{{- /* An upgrade that reuses the values of an older chart has none. */}}
{{- $delay := ternary 5 .Values.stopDelaySeconds (kindIs "invalid" .Values.stopDelaySeconds) | include "hearsay.text" -}}
{{- if not (regexMatch "^[0-9]{1,4}$" $delay) }}{{ fail "stopDelaySeconds: want a number of seconds, such as 5" }}{{ end -}}
{{- $selector := include "hearsay.selector" . | fromYaml -}}
{{- /* In a variable, a seed command cannot be told from the seeds beside it. */}}
{{- $args := list "agent" -}}
{{- $join := get (.Values.settings | default dict) "join" -}}
{{- if and (kindIs "slice" $join) (contains "exec:" $settings.join) (gt (len $join) 1) }}
  {{- range $join }}{{ $args = append $args (printf "--join=%v" .) }}{{ end }}
  {{- $settings = omit $settings "join" }}
{{- end -}}
metadata:
  labels: {{- include "hearsay.selector" . | nindent 4 }}
  {{- range $key, $value := include "hearsay.strings" .Values.podLabels | fromYaml }}
    {{- if hasKey $selector $key }}{{ fail (printf "podLabels: %s is set by the chart, which finds its pods by it" $key) }}{{ end }}
    {{ quote $key }}: {{ quote $value }}
  {{- end }}
  {{- with .Values.podAnnotations }}
  annotations: {{- include "hearsay.strings" . | nindent 4 }}
  {{- end }}
spec:
  automountServiceAccountToken: false
  {{- with .Values.serviceAccountName }}
  serviceAccountName: {{ include "hearsay.text" . | quote }}
  {{- end }}
  # Kubernetes would add variables that begin with the name of each service.
  enableServiceLinks: false
  {{- if and $daemon (include "hearsay.isOn" .Values.hostNetwork) }}
  hostNetwork: true
  dnsPolicy: ClusterFirstWithHostNet
  {{- end }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ include "hearsay.text" . | quote }}
  {{- end }}
  {{- with .Values.imagePullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ if kindIs "map" . }}{{ include "hearsay.text" .name | quote }}{{ else }}{{ include "hearsay.text" . | quote }}{{ end }}
    {{- end }}
  {{- end }}
  {{- /* Maps add 20 s. */}}
  # After the delay the agent leaves gracefully within 5 s, and then saves its state.
  terminationGracePeriodSeconds: {{ add $delay 30 (get $settings "maps" | empty | ternary 0 20) }}
  securityContext:
    {{- if $daemon }}
    # Root, since the directory of the node belongs to root, but without any of its rights.
    runAsUser: 0
    {{- else }}
    runAsNonRoot: true
    runAsUser: 65532
    {{- end }}
    runAsGroup: 65532
    fsGroup: 65532
    seccompProfile: {type: RuntimeDefault}
  {{- with .Values.affinity }}
  affinity: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if .Values.topologySpreadConstraints }}
  topologySpreadConstraints:
    {{- range .Values.topologySpreadConstraints }}
    - {{ hasKey . "labelSelector" | ternary . (merge (dict "labelSelector" (dict "matchLabels" $selector)) (omit . "labelSelector")) | toJson }}
    {{- end }}
  {{- else if not $daemon }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "hearsay.selector" . | nindent 10 }}
  {{- end }}
  {{- with .Values.nodeSelector }}
  nodeSelector: {{- include "hearsay.strings" . | nindent 4 }}
  {{- end }}
  {{- with .Values.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.initContainers }}
  initContainers: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: agent
      image: {{ printf "%s:%s" .Values.image.repository (include "hearsay.text" .Values.image.tag) | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args: {{ toJson $args }}
      env:
        {{- range .Values.extraEnv }}
          {{- $setting := trimPrefix "HEARSAY_" .name | lower | replace "_" "-" }}
          {{- $taken := or (hasKey $settings $setting) (has $setting (list "name" "advertise" "zone")) }}
          {{- if and (hasPrefix "HEARSAY_" .name) (or $taken (hasKey . "value")) }}
            {{- fail (printf "extraEnv: use settings.%s for %s, so that the chart knows of it" $setting .name) }}
          {{- end }}
        {{- end }}
        {{- with .Values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- if not (hasKey $settings "name") }}
        - name: HEARSAY_NAME
          valueFrom: {fieldRef: {fieldPath: {{ if $daemon }}spec.nodeName{{ else }}metadata.name{{ end }}}}
        {{- end }}
        {{- if not (hasKey $settings "advertise") }}
        - name: HEARSAY_ADVERTISE
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        {{- end }}
        {{- if not (hasKey $settings "zone") }}
        # Kubernetes 1.35 and later copy this label from the node.
        - name: HEARSAY_ZONE
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
        {{- end }}
        {{- $fullname := include "hearsay.fullname" . }}
        {{- $needsAlias := and $daemon (ne $fullname .Release.Name) }}
        {{- if or $needsAlias (contains "$(RELEASE_NAMESPACE)" (get $settings "data-owner")) }}
        - name: RELEASE_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        {{- end }}
        {{- /* The agents of other releases on the node look up this Service to see whether the data's owner is still installed. */}}
        {{- if $needsAlias }}
        - {name: RELEASE_SERVICE, value: "{{ $fullname }}.$(RELEASE_NAMESPACE)"}
        {{- end }}
        {{- range $name, $value := $settings }}
        - {name: HEARSAY_{{ $name | upper | replace "-" "_" }}, value: {{ quote $value }}}
        {{- end }}
      ports:
        - {name: gossip, containerPort: {{ $ports.gossip }}, protocol: TCP}
        - {name: gossip-udp, containerPort: {{ $ports.gossip }}, protocol: UDP}
        {{- with $ports.http }}
        - {name: http, containerPort: {{ . }}, protocol: TCP}
        {{- end }}
        {{- with $ports.https }}
        - {name: https, containerPort: {{ . }}, protocol: TCP}
        {{- end }}
        {{- with $ports.dns }}
        - {name: dns, containerPort: {{ . }}, protocol: UDP}
        - {name: dns-tcp, containerPort: {{ . }}, protocol: TCP}
        {{- end }}
      # Ready once it has the cluster's data. Clients wait for this probe after each restart, so it runs often.
      {{- $hasMaps := get $settings "maps" }}
      {{- $readyPath := empty $hasMaps | ternary "/readyz" (quote "/readyz?unless-last") }}
      {{- if $hasMaps }}
      # It also waits for its maps, so that the next pod may stop. If no older agent serves them, that would leave the Services empty.
      {{- end }}
      readinessProbe:
        {{- if $ports.http }}
        httpGet: {path: {{ $readyPath }}, port: http}
        {{- else if $https }}
        httpGet: {path: {{ $readyPath }}, port: https, scheme: HTTPS}
        {{- else }}
        exec: {command: [/usr/bin/hearsay, info, --ready{{ if $hasMaps }}, --unless-last{{ end }}]}
        timeoutSeconds: 5
        {{- end }}
        {{- if or $ports.http $https }}
        periodSeconds: 1
        failureThreshold: 15
        {{- else }}
        periodSeconds: 2
        failureThreshold: 8
        {{- end }}
      livenessProbe:
        {{- if $ports.http }}
        httpGet: {path: /healthz, port: http}
        {{- else if $https }}
        httpGet: {path: /healthz, port: https, scheme: HTTPS}
        {{- else }}
        exec: {command: [/usr/bin/hearsay, info, --alive]}
        {{- end }}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      {{- if and (int $delay) (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
      # Clients are sent to this pod until all nodes have heard that it ends. So it goes on answering meanwhile.
      lifecycle:
        preStop:
          sleep: {seconds: {{ int $delay }}}
      {{- end }}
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
        {{- if $etcdFiles }}
        - {name: etcd, mountPath: /etc/hearsay-etcd, readOnly: true}
        {{- end }}
        - {name: data, mountPath: /var/lib/hearsay}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - name: secret
      secret: {secretName: {{ include "hearsay.text" .Values.secret | quote }}, defaultMode: 0440}
    {{- if $tls.secret }}
    - name: tls
      secret: {secretName: {{ include "hearsay.text" $tls.secret | quote }}, defaultMode: 0440}
    {{- end }}
    {{- if $etcdFiles }}
    # Only the named keys are mounted, because the Secret of a CA may also hold the CA's private key.
    - name: etcd
      projected:
        defaultMode: 0440
        sources:
          {{- range $setting, $file := $etcdFiles }}
          - secret:
              name: {{ include "hearsay.text" $file.secret | quote }}
              items: [{key: {{ include "hearsay.text" $file.key | quote }}, path: {{ $setting }}}]
          {{- end }}
    {{- end }}
    {{- if $daemon }}
    - name: data
      hostPath: {path: {{ quote .Values.hostPath }}, type: DirectoryOrCreate}
    {{- end }}
    {{- with .Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
