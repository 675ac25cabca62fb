{{- /* The files that the agent needs for etcd, as a JSON object. It maps the name of a setting to a Secret and a key in that Secret. */}}
{{- define "hearsay.etcdFiles" -}}
{{- $etcd := .Values.etcd | default dict }}
{{- $files := dict }}
{{- with $etcd.caSecret }}
  {{- $_ := set $files "etcd-ca" (dict "secret" . "key" ($etcd.caKey | default "ca.crt")) }}
{{- end }}
{{- with $etcd.clientSecret }}
  {{- $_ := set $files "etcd-cert" (dict "secret" . "key" "tls.crt") }}
  {{- $_ := set $files "etcd-key" (dict "secret" . "key" "tls.key") }}
{{- end }}
{{- with $etcd.passwordSecret }}
  {{- $_ := set $files "etcd-password-file" (dict "secret" . "key" ($etcd.passwordKey | default "password")) }}
{{- end }}
{{- toJson $files }}
{{- end }}

{{- /* The settings that follow from the value etcd, as a JSON object of strings. Each file is named after its setting. */}}
{{- define "hearsay.etcdSettings" -}}
{{- $etcd := .Values.etcd | default dict }}
{{- $all := dict }}
{{- range $setting, $value := dict "etcd" $etcd.urls "etcd-prefixes" $etcd.prefixes "etcd-root" $etcd.root "etcd-user" $etcd.user }}
  {{- with $value }}{{ $_ := set $all $setting (include "hearsay.text" .) }}{{ end }}
{{- end }}
{{- range include "hearsay.etcdFiles" . | fromJson | keys }}
  {{- $_ := set $all . (printf "/etc/hearsay-etcd/%s" .) }}
{{- end }}
{{- toJson $all }}
{{- end }}
