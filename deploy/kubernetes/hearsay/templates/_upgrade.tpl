{{- /*
Fails if an upgrade would take a protection away from the agents that run. That happens by accident: an upgrade
with --set or --values drops all earlier values. The variables of the installed pods say what is on, whichever
version of the chart has made them. helm template sees no cluster, and so checks nothing.
*/}}
{{- define "hearsay.keepProtections" -}}
{{- if and .Release.IsUpgrade (ne (toString .Values.allowWeakerSecurity) "true") }}
  {{- $name := include "hearsay.fullname" . }}
  {{- /* The other kind is looked up only if the kind changes: the user may lack the right to read it. */}}
  {{- $installed := lookup "apps/v1" .Values.kind .Release.Namespace $name }}
  {{- if not $installed }}
    {{- $other := ternary "StatefulSet" "DaemonSet" (eq .Values.kind "DaemonSet") }}
    {{- $installed = lookup "apps/v1" $other .Release.Namespace $name }}
  {{- end }}
  {{- $before := dict }}
  {{- range dig "spec" "template" "spec" "containers" list $installed }}
    {{- if eq .name "agent" }}
      {{- range .env }}
        {{- $_ := set $before (.name | trimPrefix "HEARSAY_" | lower | replace "_" "-") (.value | default "") }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- /* Under another owner the agents would start empty. */}}
  {{- $owner := get $before "data-owner" }}
  {{- $isDefault := has $owner (list "" "volume" (printf "%s.$(RELEASE_NAMESPACE)" .Release.Name)) }}
  {{- if not (or $isDefault (hasKey (include "hearsay.given" . | fromJson) "data-owner")) }}
    {{- fail (printf "this upgrade would drop settings.data-owner=%s, by which the agents find their data. Set it again, or add --reset-then-reuse-values" $owner) }}
  {{- end }}
  {{- $after := include "hearsay.protections" (include "hearsay.settings" . | fromJson) | fromJson }}
  {{- $lost := list }}
  {{- range $protection, $on := include "hearsay.protections" $before | fromJson }}
    {{- if and $on (not (get $after $protection)) }}{{ $lost = append $lost $protection }}{{ end }}
  {{- end }}
  {{- if $lost }}
    {{- fail (printf "this upgrade would turn off: %s. To keep the values of the release, add --reset-then-reuse-values. If you mean it, add --set allowWeakerSecurity=true" (join ", " $lost)) }}
  {{- end }}
{{- end }}
{{- end }}

{{- /* Which protections a map of settings turns on, as a JSON object of booleans. */}}
{{- define "hearsay.protections" -}}
{{- $acl := get . "acl" | lower }}
{{- $https := contains "https://" (get . "http") }}
{{- dict
  "ACLs" (has $acl (list "log" "enforce"))
  "ACL enforcement" (eq $acl "enforce")
  "access control for reads" (or (eq $acl "enforce") (has (get . "require-token" | lower) (list "true" "1" "yes")))
  "TLS" $https
  "client certificates" (and $https (ne (get . "tls-client-ca") ""))
  "locks in etcd" (ne (get . "etcd") "")
  | toJson }}
{{- end }}
