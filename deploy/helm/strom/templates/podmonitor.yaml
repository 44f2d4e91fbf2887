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
      {{- with .Values.security.tlsSecret }}
      scheme: https
      tlsConfig:
        ca: { secret: { name: {{ quote . }}, key: ca.crt } }
        serverName: {{ include "strom.name" $ }}
      {{- end }}
      {{- if and .Values.security.secret (ne (get (include "strom.givenOptions" . | fromJson) "strom.http.metrics.public") "true") }}
      {{- $login := required "set podMonitor.loginSecret: /metrics of a secured server needs a login" .Values.podMonitor.loginSecret }}
      basicAuth:
        username: { name: {{ quote $login }}, key: username }
        password: { name: {{ quote $login }}, key: password }
      {{- end }}
{{- end }}
