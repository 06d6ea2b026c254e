{{- if not .Values.existingSecret }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace (include "sightline.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "sightline.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sightline.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive the release, and their secrets cannot be read without this key.
    helm.sh/resource-policy: keep
data:
  cluster-key: {{ get $stored "cluster-key" | default (randBytes 32 | b64enc) | quote }}
  password: {{ get $stored "password" | default (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
