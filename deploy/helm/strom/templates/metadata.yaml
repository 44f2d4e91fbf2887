{{- if not (.Values.zookeeper).address }}
{{- $name := printf "%s-metadata" (include "strom.name" .) }}
{{- $values := .Values.metadata }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "strom.labels" . | nindent 4 }}
data:
  server.yaml: |
    {{- include "strom.memberConfig" . | trim | nindent 4 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "strom.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "strom.name" . }}-headless
  replicas: 3
  # New members wait for each other.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "strom.memberSelector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "strom.labels" . | nindent 8 }}
        app.kubernetes.io/component: metadata
      annotations:
        checksum/config: {{ include "strom.memberConfig" . | sha256sum }}
    spec:
      automountServiceAccountToken: false
      {{- include "strom.pod" (list . "metadata") | nindent 6 }}
      {{- include "strom.spread" (list . "metadata") | nindent 6 }}
      containers:
        - name: etcd
          {{- include "strom.image" . | nindent 10 }}
          # The member's name is the pod's host name.
          command: [strom, metadata, serve, --config, /etc/strom/server.yaml]
          env:
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
            {{- include "strom.extra" (list . "metadata" "extraEnv") | nindent 12 }}
          envFrom: {{- include "strom.extra" (list . "metadata" "extraEnvFrom") | nindent 12 }}
          ports:
            - { name: etcd-client, containerPort: 2379 }
            - { name: etcd-peer, containerPort: 2380 }
            - { name: etcd-metrics, containerPort: 2381 }
          # A full member counts as ready, so that a higher quota can be rolled out.
          readinessProbe:
            httpGet: { path: "/health?exclude=NOSPACE", port: etcd-metrics }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - { name: config, mountPath: /etc/strom }
            - { name: data, mountPath: /var/lib/strom }
            {{- if $values.tlsSecret }}
            - { name: etcd-tls, mountPath: /etc/strom-etcd-tls, readOnly: true }
            {{- end }}
            {{- include "strom.extra" (list . "metadata" "extraVolumeMounts") | nindent 12 }}
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
        {{- with $values.tlsSecret }}
        - { name: etcd-tls, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
        {{- include "strom.extra" (list . "metadata" "extraVolumes") | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $values.storage.size }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "strom.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "strom.memberSelector" . | nindent 6 }}
---
# Only the pods of this release may reach the metadata.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "strom.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "strom.memberSelector" . | nindent 6 }}
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "strom.selector" . | nindent 14 }}
    - ports: [{ port: etcd-metrics }]
{{- end }}
