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
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 9123
        runAsGroup: 9123
        fsGroup: 9123
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      imagePullSecrets: {{- toYaml .Values.image.pullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml $values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml $values.tolerations | nindent 8 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "strom.memberSelector" . | nindent 20 }}
      containers:
        - name: etcd
          image: {{ printf "%s:%s" .Values.image.repository (toString (.Values.image.tag | default .Chart.AppVersion)) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # The member's name is the pod's host name.
          command: [strom, metadata, serve, --config, /etc/strom/server.yaml]
          env:
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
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
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/strom }
            - { name: data, mountPath: /var/lib/strom }
            {{- if $values.tlsSecret }}
            - { name: etcd-tls, mountPath: /etc/strom-etcd-tls, readOnly: true }
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
        {{- with $values.tlsSecret }}
        - { name: etcd-tls, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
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
