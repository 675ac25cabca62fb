{{- /* The value maps, as the setting of that name. */}}
{{- define "hearsay.maps" -}}
{{- $all := list }}
{{- range $map := .Values.maps | default list }}
  {{- if not (kindIs "map" $map) }}{{ $map = dict "name" $map }}{{ end }}
  {{- with omit $map "name" "copies" "ttl" "maxBytes" "cache" "nearTTL" }}
    {{- fail (printf "maps: %s is not one of name, copies, ttl, maxBytes, cache and nearTTL" (keys . | sortAlpha | first)) }}
  {{- end }}
  {{- $text := include "hearsay.text" $map.name }}
  {{- if not $text }}{{ fail "maps: each map needs a name" }}{{ end }}
  {{- if include "hearsay.isOn" $map.cache }}{{ $text = printf "%s:cache" $text }}{{ end }}
  {{- range $option, $value := dict "copies" $map.copies "ttl" $map.ttl "max-bytes" $map.maxBytes "near-ttl" $map.nearTTL }}
    {{- with include "hearsay.text" $value }}{{ $text = printf "%s:%s=%s" $text $option . }}{{ end }}
  {{- end }}
  {{- $all = append $all $text }}
{{- end }}
{{- join "," $all }}
{{- end }}

{{- /* The bytes of a size such as 5Gi or 512MiB. */}}
{{- define "hearsay.bytes" -}}
{{- $number := regexFind "^[0-9]+(\\.[0-9]+)?([eE][0-9]+)?" . }}
{{- $unit := trimPrefix $number . | trimSuffix "B" | upper }}
{{- $units := dict "" 1 "K" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "KI" 0x1p10 "MI" 0x1p20 "GI" 0x1p30 "TI" 0x1p40 "PI" 0x1p50 }}
{{- if not (and $number (hasKey $units $unit)) }}{{ fail (printf "%q is not a size, such as 512Mi" .) }}{{ end }}
{{- mulf $number (get $units $unit) | int64 }}
{{- end }}

{{- /*
Fails if the maps would refuse writes for lack of disk space before they reach their limits of memory. The files of a map take up
to three times that limit and 16 MiB, and maps leave the node 1 GiB, or a quarter of a smaller volume.
*/}}
{{- define "hearsay.requireRoomForMaps" -}}
{{- $settings := include "hearsay.settings" . | fromJson }}
{{- $files := 0 }}
{{- range regexSplit "[,;\\s]+" (get $settings "maps") -1 | compact }}
  {{- if not (regexMatch ":cache(=true)?(:|$)" .) }}
    {{- $limit := regexFind ":max-bytes=[^:]*" . | trimPrefix ":max-bytes=" | default "1Gi" }}
    {{- $files = add $files (mul 3 (include "hearsay.bytes" $limit)) 16777216 }}
  {{- end }}
{{- end }}
{{- if and $files (eq .Values.kind "StatefulSet") (ne $settings.data "off") }}
  {{- $storage := include "hearsay.text" .Values.storage }}
  {{- $needed := add $files (min (div $files 3) 1073741824) }}
  {{- if lt (include "hearsay.bytes" $storage | int64) $needed }}
    {{- $mebibytes := div (add $needed 1048575) 1048576 }}
    {{- fail (printf "storage: %s is too small for the maps, which need %dMi; raise it, or lower their maxBytes" $storage $mebibytes) }}
  {{- end }}
{{- end }}
{{- end }}

{{- /* Fails if the maps' own limits add up to more than the memory limit of the container, with which the agent would not start. */}}
{{- define "hearsay.requireMemoryForMaps" -}}
{{- $sum := 0 }}
{{- range regexFindAll ":max-bytes=[^:,;\\s]*" (get (include "hearsay.settings" . | fromJson) "maps") -1 }}
  {{- $sum = add $sum (include "hearsay.bytes" (trimPrefix ":max-bytes=" .)) }}
{{- end }}
{{- $limits := get (.Values.resources | default dict) "limits" | default dict }}
{{- $limit := include "hearsay.text" (get $limits "memory") }}
{{- if and $sum $limit (lt (include "hearsay.bytes" (default "0" $limit) | int64) $sum) }}
  {{- fail (printf "resources.limits.memory: %s is less than the %dMi of the maps' maxBytes; raise it, or lower those" $limit (div (add $sum 1048575) 1048576)) }}
{{- end }}
{{- end }}
