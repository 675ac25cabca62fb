{{- /* Kubernetes does not allow a selector to change, so it depends neither on the name overrides nor on an alias of the chart. */}}
{{- define "hearsay.selector" -}}
app.kubernetes.io/name: hearsay
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "hearsay.labels" -}}
{{ include "hearsay.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- /*
The name that the values ask for. An override is cut to 52 characters, which leaves room for the suffixes
of the Services and for the revision hash in the labels of a StatefulSet's pods.
*/}}
{{- define "hearsay.requestedName" -}}
{{- $fullname := include "hearsay.text" (.Values.fullnameOverride | default "") }}
{{- $suffix := include "hearsay.text" (.Values.nameOverride | default "") }}
{{- if $fullname }}
  {{- $fullname | trunc 52 | trimAll "-" }}
{{- else if contains $suffix .Release.Name }}
  {{- .Release.Name }}
{{- else }}
  {{- printf "%s-%s" .Release.Name $suffix | trunc 52 | trimAll "-" }}
{{- end }}
{{- end }}

{{- /*
The name under which the release is installed, or nothing. It is read from the headless Service, which every version
of the chart creates for both kinds. The labels tell that Service apart from the Services of a parent chart.
*/}}
{{- define "hearsay.installedName" -}}
{{- $name := "" }}
{{- if .Release.IsUpgrade }}
  {{- /* The empty name lists all Services. It comes last, because the user may lack the right to list them. */}}
  {{- range list (printf "%s-members" .Release.Name) (printf "%s-members" (include "hearsay.requestedName" . | replace "/" "-")) "" }}
    {{- if not $name }}
      {{- $found := lookup "v1" "Service" $.Release.Namespace . }}
      {{- range get $found "items" | default (list $found) }}
        {{- if and (include "hearsay.owns" (list $ .)) (eq (dig "spec" "clusterIP" "" .) "None") }}
          {{- if hasSuffix "-members" .metadata.name }}{{ $name = trimSuffix "-members" .metadata.name }}{{ end }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- /* If the Service has been deleted, the workload still has the name. */}}
  {{- if not $name }}
    {{- range (lookup "apps/v1" .Values.kind .Release.Namespace "").items }}
      {{- if include "hearsay.owns" (list $ .) }}{{ $name = .metadata.name }}{{ end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $name }}
{{- end }}

{{- /* Takes a list of the root context and an object. Returns "true" if the chart has created the object for this release. */}}
{{- define "hearsay.owns" -}}
{{- $own := include "hearsay.selector" (first .) | fromYaml }}
{{- $labels := dig "metadata" "labels" dict (last .) }}
{{- $owns := true }}
{{- range $key, $value := $own }}
  {{- if ne (get $labels $key) $value }}{{ $owns = false }}{{ end }}
{{- end }}
{{- if $owns }}true{{ end }}
{{- end }}

{{- /*
The name of the workload and of the main Service, and the prefix of all other names. An installed release keeps
its name whatever the values say: a renamed StatefulSet would get empty volumes, and clients would lose the Service.
*/}}
{{- define "hearsay.fullname" -}}
{{- $name := include "hearsay.installedName" . | default (include "hearsay.requestedName" .) }}
{{- if and (ne $name .Release.Name) (not (regexMatch "^[a-z0-9][a-z0-9-]*$" $name)) }}
  {{- fail (printf "nameOverride or fullnameOverride: %q is not a valid name; use lowercase letters, digits and hyphens" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{- /*
Fails if a parent chart includes this chart twice, because both copies would have the same selector and data owner.
The first copy leaves a mark in .Release, which is the only map that sibling charts share.
*/}}
{{- define "hearsay.requireSingleCopy" -}}
{{- with get .Release "hearsayTemplates" }}
  {{- if ne . $.Template.BasePath }}{{ fail "a release can contain the hearsay chart only once; install each cluster as a separate release" }}{{ end }}
{{- end }}
{{- $_ := set .Release "hearsayTemplates" .Template.BasePath }}
{{- end }}
