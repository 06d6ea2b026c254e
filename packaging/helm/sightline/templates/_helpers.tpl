{{/* Short enough for the suffixes that Kubernetes adds to a StatefulSet's name. */}}
{{- define "sightline.name" -}}
{{- $name := ternary .Release.Name (printf "%s-sightline" .Release.Name) (contains "sightline" .Release.Name) -}}
{{- $name | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "sightline.selector" -}}
app.kubernetes.io/name: sightline
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Another name, so that the Services and the disruption budget select no compute node. */}}
{{- define "sightline.computeSelector" -}}
app.kubernetes.io/name: sightline-compute
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "sightline.allNodes" -}}
matchLabels:
  app.kubernetes.io/instance: {{ .Release.Name | quote }}
matchExpressions:
  - {key: app.kubernetes.io/name, operator: In, values: [sightline, sightline-compute]}
{{- end -}}

{{- define "sightline.labels" -}}
{{ include "sightline.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{- define "sightline.secretName" -}}
{{- .Values.existingSecret | default (include "sightline.name" .) -}}
{{- end -}}

{{/* What follows a pod's name in its peer address. */}}
{{- define "sightline.peerSuffix" -}}
{{ include "sightline.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:5434
{{- end -}}

{{/* Only the first three pods, so that adding more restarts none. */}}
{{- define "sightline.join" -}}
{{- $addresses := list -}}
{{- range until (int (min 3 .Values.replicas)) -}}
{{- $addresses = append $addresses (printf "%s-%d.%s" (include "sightline.name" $) . (include "sightline.peerSuffix" $)) -}}
{{- end -}}
{{- join "," $addresses -}}
{{- end -}}

{{/* Not toToml, which writes integers as floats. */}}
{{- define "sightline.config" -}}
{{- range $key, $value := .Values.settings }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end -}}

{{- define "sightline.flightPort" -}}
{{- get (.Values.settings | default dict) "flight_listen" | toString | regexFind "[0-9]+$" -}}
{{- end -}}
