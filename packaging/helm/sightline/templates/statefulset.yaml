{{- if eq (int .Values.replicas) 2 }}
{{- fail "replicas must be 1, or 3 and more: two nodes do not survive the loss of the first" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "sightline.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sightline.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "sightline.name" . }}-peers
  # No pod is ready before a majority runs, so none may wait for another. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  # Time for a restarted node to catch up before the next one stops.
  minReadySeconds: 15
  selector:
    matchLabels:
      {{- include "sightline.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "sightline.selector" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "sightline.config" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "sightline.podBasics" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- range $key := list "nodeSelector" "tolerations" "topologySpreadConstraints" }}
      {{- with get $.Values $key }}
      {{ $key }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "sightline.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "sightline.selector" . | nindent 20 }}
          {{- end }}
      containers:
        - name: sightline
          {{- include "sightline.image" . | nindent 10 }}
          args: [serve, --config, /etc/sightline/config/config.toml]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: SIGHTLINE_PG_LISTEN, value: "{{ .Values.listenHost }}:5433"}
            - {name: SIGHTLINE_HTTP_LISTEN, value: "{{ .Values.listenHost }}:8080"}
            - {name: SIGHTLINE_PEER_LISTEN, value: "{{ .Values.listenHost }}:5434"}
            - {name: SIGHTLINE_PEER_ADVERTISE, value: "$(POD_NAME).{{ include "sightline.peerSuffix" . }}"}
            - {name: SIGHTLINE_JOIN, value: {{ include "sightline.join" . | quote }}}
            - {name: SIGHTLINE_CLUSTER_BOOTSTRAP, value: "true"}
            - {name: SIGHTLINE_SECRET_KEY_FILE, value: /etc/sightline/secret/cluster-key}
            - {name: SIGHTLINE_INITIAL_PASSWORD_FILE, value: /etc/sightline/secret/password}
            {{- if .Values.tlsSecret }}
            - {name: SIGHTLINE_TLS_CERT_FILE, value: /etc/sightline/tls/tls.crt}
            - {name: SIGHTLINE_TLS_KEY_FILE, value: /etc/sightline/tls/tls.key}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: postgres, containerPort: 5433}
            - {name: peer, containerPort: 5434}
            - {name: http, containerPort: 8080}
          {{- include "sightline.probes" . | nindent 10 }}
          lifecycle:
            # The Service stops sending new connections before the node stops accepting them.
            preStop:
              exec:
                command: [sleep, "5"]
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "sightline.containerFiles" . | nindent 10 }}
      volumes:
        {{- include "sightline.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size | quote }}
