{{- /*
A value as the agent reads it from a variable. Helm makes a number an int64 in --set, and a float64
in a file and in the values that an upgrade reuses, where Go would print 4194304 as 4.194304e+06.
A list becomes a,b and a map a=1,b=2.
*/}}
{{- define "hearsay.text" -}}
{{- if kindIs "slice" . }}
  {{- range $i, $item := . }}{{ if $i }},{{ end }}{{ include "hearsay.text" $item }}{{ end }}
{{- else if kindIs "map" . }}
  {{- range $i, $key := keys . | sortAlpha }}{{ if $i }},{{ end }}{{ $key }}={{ include "hearsay.text" (get $ $key) }}{{ end }}
{{- else if kindIs "float64" . }}
  {{- if ne (floor .) . }}{{ fail (printf "put %v in quotes: as a number, 1.10 would become 1.1" .) }}{{ end }}
  {{- printf "%.0f" . }}
{{- else if not (kindIs "invalid" .) }}
  {{- . }}
{{- end }}
{{- end }}

{{- /* A map whose values must be strings, such as annotations. */}}
{{- define "hearsay.strings" -}}
{{- $all := dict }}
{{- range $key, $value := . }}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $all $key (include "hearsay.text" $value) }}{{ end }}
{{- end }}
{{- toYaml $all }}
{{- end }}

{{- /* The settings that the user has given, as a JSON object of strings. */}}
{{- define "hearsay.given" -}}
{{- $all := dict }}
{{- range $key, $value := .Values.settings }}
  {{- $name := $key | lower | replace "_" "-" }}
  {{- if not (regexMatch "^[a-z][a-z0-9-]*$" $name) }}{{ fail (printf "settings: %q is not the name of a setting" $key) }}{{ end }}
  {{- $text := include "hearsay.text" $value }}
  {{- /* Without quotes, YAML reads off as false, and 0660 as the number 432. */}}
  {{- if and (has $name (list "acl" "audit-log" "dns")) (eq $text "false") }}
    {{- $text = "off" }}
  {{- else if and (eq $name "http-socket-mode") (kindIs "float64" $value) (le (int $value) 0777) }}
    {{- $text = printf "%04o" (int $value) }}
  {{- end }}
  {{- if not (kindIs "invalid" $value) }}{{ $_ := set $all $name $text }}{{ end }}
{{- end }}
{{- toJson $all }}
{{- end }}

{{- /* All settings with a fixed value, as a JSON object of strings. Those of the user replace those of the chart.
They are passed as variables, because an older image only warns about a variable that it does not know.

The seeds come from DNS, because asking the API server would need an RBAC role, and the right to grant it. Their Service is
headless, because a cluster IP leads each connection to one random pod, so pods that start together could form several clusters. */}}
{{- define "hearsay.settings" -}}
{{- $given := include "hearsay.given" . | fromJson }}
{{- $name := include "hearsay.fullname" . }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $all := dict
  "join" (printf "%s-members%s" $name (regexFind ":[0-9]+$" (get $given "bind")))
  "secret" "/etc/hearsay"
  "token-file" "/etc/hearsay/token"
  "data" "/var/lib/hearsay"
  "http" ":8500"
  "http-hosts" (printf "%s %s %s.svc %s.svc.cluster.local" $name $service $service $service)
  "dns" ":8600"
}}
{{- /* Releases share the directory of a node. A volume may be left from another secret, or be restored under another name. */}}
{{- $_ := set $all "data-owner" (eq .Values.kind "DaemonSet" | ternary (printf "%s.$(RELEASE_NAMESPACE)" .Release.Name) "volume") }}
{{- /* The chart's Service lists pods that are not ready. Another one may not, and the last agent would then wait for ever after a restart. */}}
{{- if regexMatch (printf "(^|[,;\\s])%s-members($|[,;:.\\s])" $name) (get $given "join" | default $all.join) }}{{ $_ := set $all "strict-ready" "true" }}{{ end }}
{{- /* The short names of the pod itself. Kubernetes expands the variable, which is the pod's name. */}}
{{- if and (eq .Values.kind "StatefulSet") (not (hasKey $given "name")) }}
  {{- $pod := printf "$(HEARSAY_NAME).%s-members" $name }}
  {{- $_ := set $all "http-hosts" (printf "%s %s %s.%s" (get $all "http-hosts") $pod $pod .Release.Namespace) }}
{{- end }}
{{- $tls := .Values.tls | default dict }}
{{- if $tls.secret }}
  {{- /* Commands in the container use the first address. */}}
  {{- $_ := set $all "http" (printf "%s:8500,https://:8501" (ternary "127.0.0.1" "" (not (include "hearsay.isOn" $tls.plaintext)))) }}
  {{- $_ := set $all "tls-cert" "/etc/hearsay-tls/tls.crt" }}
  {{- $_ := set $all "tls-key" "/etc/hearsay-tls/tls.key" }}
  {{- if $tls.clientCA }}{{ $_ := set $all "tls-client-ca" "/etc/hearsay-tls/ca.crt" }}{{ end }}
{{- else if include "hearsay.isOn" $tls.clientCA }}
  {{- fail "tls.clientCA needs tls.secret" }}
{{- end }}
{{- $acl := get $given "acl" | default .Values.acl | default "off" | toString | lower }}
{{- if not (has $acl (list "off" "log" "enforce")) }}{{ fail "acl: want off, log or enforce" }}{{ end }}
{{- if ne $acl "off" }}
  {{- $_ := set $all "acl" $acl }}
  {{- /* Stored policies for dc1 were written for all pods. Under the mere default they would grant nothing in a pod with a zone label. */}}
  {{- if not (hasKey $given "zone") }}{{ $_ := set $all "datacenter" "dc1" }}{{ end }}
  {{- if include "hearsay.isOn" .Values.aclDefaultToken }}{{ $_ := set $all "acl-default-token-file" "/etc/hearsay/default-token" }}{{ end }}
{{- end }}
{{- with include "hearsay.text" .Values.httpReadNetworks }}{{ $_ := set $all "http-read-networks" . }}{{ end }}
{{- if include "hearsay.isOn" .Values.dnsPreferZone }}{{ $_ := set $all "dns-prefer-zone" "true" }}{{ end }}
{{- with include "hearsay.maps" . }}{{ $_ := set $all "maps" . }}{{ end }}
{{- $etcd := include "hearsay.etcdSettings" . | fromJson }}
{{- $all = merge $all $etcd }}
{{- range $key, $value := $given }}{{ $_ := set $all $key $value }}{{ end }}
{{- if and (get $all "http-read-networks") (get (include "hearsay.protections" $all | fromJson) "access control for reads") }}
  {{- fail "httpReadNetworks cannot be used with acl enforce or require-token: remove it, and give those pods tokens" }}
{{- end }}
{{- if and $etcd (not (and (get $all "etcd") (get $all "etcd-prefixes"))) }}{{ fail "etcd: set both etcd.urls and etcd.prefixes" }}{{ end }}
{{- if and (get $etcd "etcd-user") (not (get $all "etcd-password-file")) }}{{ fail "etcd.user needs etcd.passwordSecret" }}{{ end }}
{{- toJson $all }}
{{- end }}

{{- /* The ports at which other pods reach an agent with these settings, as a JSON object: gossip, and if it has them http, https and dns. */}}
{{- define "hearsay.ports" -}}
{{- $settings := include "hearsay.settings" . | fromJson }}
{{- $addresses := list (list "gossip" (get $settings "bind")) (list "dns" $settings.dns) }}
{{- range regexSplit "[,;\\s]+" $settings.http -1 | reverse }}
  {{- $addresses = append $addresses (list (ternary "https" "http" (hasPrefix "https://" .)) .) }}
{{- end }}
{{- $ports := dict "gossip" "7946" }}
{{- range $addresses }}
  {{- $port := regexFind ":[1-9][0-9]*$" (last .) | trimPrefix ":" }}
  {{- if and $port (not (regexMatch "^unix:|^(https?://)?(127\\.|localhost:|\\[::1\\])" (last .))) }}
    {{- $_ := set $ports (first .) $port }}
  {{- end }}
{{- end }}
{{- toJson $ports }}
{{- end }}

{{- /*
The trafficDistribution of a Service that reaches the agents of other nodes, or nothing. An agent prefers its own zone, which
must therefore be the caller's. Kubernetes 1.35 has renamed the value.
*/}}
{{- define "hearsay.distribution" -}}
{{- $version := .Capabilities.KubeVersion.Version }}
{{- if include "hearsay.isOn" (get (include "hearsay.settings" . | fromJson) "dns-prefer-zone") }}
  {{- if semverCompare ">=1.35.0-0" $version }}PreferSameZone{{ else if semverCompare ">=1.31.0-0" $version }}PreferClose{{ end }}
{{- end }}
{{- end }}
