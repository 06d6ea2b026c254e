{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "sightline.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sightline.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "sightline.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "sightline.selector" . | nindent 14 }}
      ports:
        - port: 5434
    {{- /* A rule with an empty list of sources would admit everybody. */}}
    {{- with .Values.networkPolicy.clients }}
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        - port: 5433
        - port: 8080
        {{- with include "sightline.flightPort" $ }}
        - port: {{ . }}
        {{- end }}
    {{- end }}
{{- end }}
