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

{{- /* Returns "true" if Helm has a connection to the cluster. Even an empty list is an object, but under helm template lookup returns nothing. */}}
{{- define "hearsay.seesCluster" -}}
{{- if lookup "v1" "Service" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{- /*
Returns "true" if an override is set, but cannot be applied safely. Without the cluster, a new installation looks the
same as a release of chart 0.7, which accepted the overrides and ignored them.
*/}}
{{- define "hearsay.skipsOverride" -}}
{{- if and (ne (include "hearsay.requestedName" .) .Release.Name) (not (include "hearsay.isOn" .Values.offlineNameOverrides)) }}
  {{- if not (or (include "hearsay.installedName" .) (include "hearsay.seesCluster" .)) }}true{{ end }}
{{- end }}
{{- end }}

{{- /*
The name of the workload, and the prefix of the Services for members and DNS. An installed release keeps its name
whatever the values say: a renamed StatefulSet would get empty volumes, and clients would lose the Services.
*/}}
{{- define "hearsay.workloadName" -}}
{{- $name := include "hearsay.installedName" . }}
{{- if not $name }}
  {{- $name = include "hearsay.skipsOverride" . | empty | ternary (include "hearsay.requestedName" .) .Release.Name }}
{{- end }}
{{- include "hearsay.validName" (list . $name) }}
{{- end }}

{{- /*
The name of the main Service, which is normally that of the workload. By Helm's convention, a parent chart gives its
own Service the release's name if that name contains the chart's name. The main Service holds no data, so in that
case it takes the override even without the cluster.
*/}}
{{- define "hearsay.fullname" -}}
{{- $parent := splitList "/" .Template.BasePath | first }}
{{- if and (not .Chart.IsRoot) (contains $parent .Release.Name) (include "hearsay.skipsOverride" .) }}
  {{- include "hearsay.validName" (list . (include "hearsay.requestedName" .)) }}
{{- else }}
  {{- include "hearsay.workloadName" . }}
{{- end }}
{{- end }}

{{- /* Takes a list of the root context and a name. Returns the name, or fails if Kubernetes would refuse it. */}}
{{- define "hearsay.validName" -}}
{{- $name := last . }}
{{- if and (ne $name (first .).Release.Name) (not (regexMatch "^[a-z0-9][a-z0-9-]*$" $name)) }}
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
