{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "strom.name" . }}
  labels:
    {{- include "strom.labels" . | nindent 4 }}
    {{- with .Values.podMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "strom.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
{{- end }}
