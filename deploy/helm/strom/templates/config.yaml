{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "strom.name" .) }}
{{- include "strom.checkStore" (list . (dig "data" "server.yaml" "" $installed)) -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "strom.name" . }}
  labels: {{- include "strom.labels" . | nindent 4 }}
data:
  server.yaml: |
    {{- include "strom.config" . | trim | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "strom.name" . }}
  labels: {{- include "strom.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.serviceAccount.annotations | nindent 4 }}
automountServiceAccountToken: false
