{{- /*
Returns "true" if a switch is on. A template's own "if" takes every string for true, even the "false" of --set-string.
With TLS, tls.clientCA does not use this template, because an upgrade from chart 0.7 would silently lose that protection.
*/}}
{{- define "hearsay.isOn" -}}
{{- if and . (not (has (toString . | lower) (list "false" "no" "off" "0"))) }}true{{ end }}
{{- end }}

{{- /*
The names of the values that the chart does not know, separated by commas. Templates can read neither values.yaml
nor the schema, so the known names are repeated here. A test checks that none is missing.
*/}}
{{- define "hearsay.unknownValues" -}}
{{- $groups := dict
  "image" (list "repository" "tag" "pullPolicy")
  "tls" (list "secret" "clientCA" "plaintext")
  "etcd" (list "urls" "prefixes" "root" "caSecret" "caKey" "clientSecret" "user" "passwordSecret" "passwordKey")
}}
{{- $known := list
  "global" "kind" "nameOverride" "fullnameOverride" "replicas" "imagePullSecrets" "secret" "acl" "aclDefaultToken" "dnsPreferZone"
  "httpReadNetworks" "maps" "allowWeakerSecurity" "settings" "storage" "storageClass" "hostPath" "hostNetwork" "stopDelaySeconds" "updateStrategy"
  "priorityClassName" "resources" "tolerations" "nodeSelector" "affinity" "topologySpreadConstraints" "podAnnotations"
  "podLabels" "serviceAccountName" "extraVolumes" "extraVolumeMounts" "extraEnv" "initContainers"
}}
{{- /* By convention, a parent chart turns a dependency on and off with the value enabled. */}}
{{- if contains "/charts/" .Template.BasePath }}{{ $known = append $known "enabled" }}{{ end }}
{{- $unknown := list }}
{{- range $name, $value := .Values }}
  {{- if hasKey $groups $name }}
    {{- range $key, $nested := $value | default dict }}
      {{- if not (or (has $key (get $groups $name)) (kindIs "invalid" $nested)) }}
        {{- $unknown = append $unknown (printf "%s.%s" $name $key) }}
      {{- end }}
    {{- end }}
  {{- else if not (or (has $name $known) (kindIs "invalid" $value)) }}
    {{- $unknown = append $unknown $name }}
  {{- end }}
{{- end }}
{{- join ", " $unknown }}
{{- end }}
