# The bootstrap address of clients, and the console.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "strom.name" . }}
  labels: {{- include "strom.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "strom.selector" . | nindent 4 }}
    app.kubernetes.io/component: tablet
  ports:
    - { name: client, port: 9123 }
    {{- if (.Values.kafka).enabled }}
    - { name: kafka, port: 9092 }
    {{- end }}
    {{- if (.Values.postgres).enabled }}
    - { name: postgres, port: 5433 }
    {{- end }}
    - { name: http, port: 9249 }
---
# Gives each pod its advertised name, which must resolve before the pod is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "strom.name" . }}-headless
  labels: {{- include "strom.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "strom.selector" . | nindent 4 }}
  ports:
    - { name: internal, port: 9122 }
    - { name: client, port: 9123 }
