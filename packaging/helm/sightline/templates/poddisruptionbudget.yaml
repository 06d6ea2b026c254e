apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "sightline.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sightline.labels" . | nindent 4 }}
spec:
  # A tenant has three voters, however many nodes there are.
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "sightline.selector" . | nindent 6 }}
