apiVersion: v1
kind: Service
metadata:
  name: {{ include "sightline.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sightline.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "sightline.selector" . | nindent 4 }}
  ports:
    - {name: postgres, port: 5433, targetPort: postgres}
    - {name: http, port: 8080, targetPort: http}
    {{- with include "sightline.flightPort" . }}
    - {name: flight, port: {{ . }}, targetPort: {{ . }}}
    {{- end }}
