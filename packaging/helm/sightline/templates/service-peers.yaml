apiVersion: v1
kind: Service
metadata:
  name: {{ include "sightline.name" . }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sightline.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node is ready only with a majority, so nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "sightline.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: 5434, targetPort: peer}
