{{- /* `helm upgrade --reuse-values` has no defaults for values that the installed chart lacked. */}}
{{- if (.Values.compute).enabled }}
{{- $compute := .Values.compute }}
{{- $hasBucket := get (.Values.settings | default dict) "parts_url" }}
{{- range .Values.extraEnv }}{{ $hasBucket = or $hasBucket (eq .name "SIGHTLINE_PARTS_URL") }}{{ end }}
{{- if not $hasBucket }}
{{- fail "compute nodes read parts from a bucket: set settings.parts_url" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "sightline.name" . }}-compute
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sightline.labels" . | nindent 4 }}
spec:
  {{- /* An upgrade would otherwise undo the autoscaler's choice. */}}
  {{- if not $compute.autoscaling.enabled }}
  replicas: {{ $compute.replicas }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "sightline.computeSelector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "sightline.computeSelector" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "sightline.config" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "sightline.podBasics" . | nindent 6 }}
      {{- range $key := list "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $compute $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      containers:
        - name: sightline
          {{- include "sightline.image" . | nindent 10 }}
          args: [serve, --compute, --config, /etc/sightline/config/config.toml]
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - {name: SIGHTLINE_HTTP_LISTEN, value: "{{ .Values.listenHost }}:8080"}
            - {name: SIGHTLINE_PEER_LISTEN, value: "{{ .Values.listenHost }}:5434"}
            - {name: SIGHTLINE_PEER_ADVERTISE, value: "{{ ternary "[$(POD_IP)]" "$(POD_IP)" (hasPrefix "[" .Values.listenHost) }}:5434"}
            - {name: SIGHTLINE_JOIN, value: {{ include "sightline.join" . | quote }}}
            - {name: SIGHTLINE_SECRET_KEY_FILE, value: /etc/sightline/secret/cluster-key}
            {{- if .Values.tlsSecret }}
            - {name: SIGHTLINE_TLS_CERT_FILE, value: /etc/sightline/tls/tls.crt}
            - {name: SIGHTLINE_TLS_KEY_FILE, value: /etc/sightline/tls/tls.key}
            {{- end }}
            {{- $own := dict }}
            {{- range $key, $value := $compute.settings }}
            {{- $name := printf "SIGHTLINE_%s" (upper $key) }}
            {{- $_ := set $own $name true }}
            - {name: {{ $name }}, value: {{ ternary $value (toJson $value) (kindIs "string" $value) | quote }}}
            {{- end }}
            {{- range .Values.extraEnv }}
            {{- if not (hasKey $own .name) }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
          ports:
            - {name: peer, containerPort: 5434}
            - {name: http, containerPort: 8080}
          {{- include "sightline.probes" . | nindent 10 }}
          resources:
            {{- toYaml $compute.resources | nindent 12 }}
          {{- include "sightline.containerFiles" . | nindent 10 }}
      volumes:
        - name: data
          emptyDir: {sizeLimit: {{ $compute.scratchSize | quote }}}
        {{- include "sightline.volumes" . | nindent 8 }}
{{- if $compute.autoscaling.enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ include "sightline.name" . }}-compute
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "sightline.labels" . | nindent 4 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: {{ include "sightline.name" . }}-compute
  minReplicas: {{ $compute.autoscaling.minReplicas }}
  maxReplicas: {{ $compute.autoscaling.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ $compute.autoscaling.targetCPUUtilizationPercentage }}}
  behavior:
    scaleDown:
      stabilizationWindowSeconds: {{ $compute.autoscaling.scaleDownDelaySeconds }}
{{- end }}
{{- end }}
