{{/* What the pods of members and of compute nodes have in common. */}}

{{- define "sightline.podBasics" -}}
automountServiceAccountToken: false
# Their variables, such as SIGHTLINE_PORT, look like settings.
enableServiceLinks: false
terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "sightline.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end -}}

{{- define "sightline.probes" -}}
# /health needs no majority, and responds during the log's replay. Restarting a node restores no majority.
startupProbe:
  httpGet: {path: /health, port: http}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 150
livenessProbe:
  httpGet: {path: /health, port: http}
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 6
readinessProbe:
  httpGet: {path: /ready, port: http}
  periodSeconds: 3
  timeoutSeconds: 3
{{- end -}}

{{- define "sightline.containerFiles" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
volumeMounts:
  - {name: data, mountPath: /var/lib/sightline}
  - {name: config, mountPath: /etc/sightline/config, readOnly: true}
  - {name: secret, mountPath: /etc/sightline/secret, readOnly: true}
  {{- if .Values.tlsSecret }}
  - {name: tls, mountPath: /etc/sightline/tls, readOnly: true}
  {{- end }}
  - {name: tmp, mountPath: /tmp}
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}

{{/* All but `data`. */}}
{{- define "sightline.volumes" -}}
- name: config
  configMap: {name: {{ include "sightline.name" . }}}
- name: secret
  secret: {secretName: {{ include "sightline.secretName" . | quote }}, defaultMode: 0440}
{{- with .Values.tlsSecret }}
- name: tls
  secret: {secretName: {{ . | quote }}, defaultMode: 0440}
{{- end }}
- name: tmp
  emptyDir: {}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}
