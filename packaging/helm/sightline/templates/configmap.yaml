apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "sightline.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sightline.labels" . | nindent 4 }}
data:
  config.toml: {{ include "sightline.config" . | trim | quote }}
