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
    {{- include "sightline.allNodes" . | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            {{- include "sightline.allNodes" . | nindent 12 }}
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
