{{- $name := include "strom.name" . }}
{{- $remote := .Values.remoteStorage }}
{{- $security := .Values.security }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty $security.tlsSecret) }}
{{- range $role := list "coordinator" "tablet" }}
{{- $values := index $.Values $role }}
{{- $kafka := and ($.Values.kafka).enabled (eq $role "tablet") }}
{{- /* Without limits, the server would size itself for the whole node. */}}
{{- $resources := deepCopy ($values.resources | default dict) }}
{{- $requests := $resources.requests | default dict }}
{{- $limits := $resources.limits | default dict }}
{{- if and $requests.memory (not $limits.memory) }}
{{- $_ := set $resources "limits" (set $limits "memory" $requests.memory) }}
{{- end }}
{{- $shardsFromRequest := and $requests.cpu (not $limits.cpu) (not (hasKey ($.Values.config | default dict) "strom.shards")) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-{{ $role }}
  labels: {{- include "strom.labels" $ | nindent 4 }}
spec:
  serviceName: {{ $name }}-headless
  replicas: {{ $values.replicas }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- include "strom.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $role }}
  template:
    metadata:
      labels:
        {{- include "strom.labels" $ | nindent 8 }}
        app.kubernetes.io/component: {{ $role }}
      annotations:
        checksum/config: {{ include "strom.config" $ | sha256sum }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      # A graceful shutdown fsyncs every modified log.
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 9123
        runAsGroup: 9123
        fsGroup: 9123
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      imagePullSecrets: {{- toYaml $.Values.image.pullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml $values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml $values.tolerations | nindent 8 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "strom.selector" $ | nindent 20 }}
                    app.kubernetes.io/component: {{ $role }}
      containers:
        - name: strom
          image: {{ printf "%s:%s" $.Values.image.repository (toString ($.Values.image.tag | default $.Chart.AppVersion)) | quote }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command:
            - sh
            - -c
            - |
              host=$POD_NAME.{{ $name }}-headless.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
              exec strom {{ $role }} --config /etc/strom/server.yaml \
              {{- if $security.secret }}
                --config /etc/strom-secrets/secrets.yaml \
              {{- end }}
              {{- if eq $role "tablet" }}
                -D "tablet-server.id=${POD_NAME##*-}" \
              {{- end }}
              {{- if $shardsFromRequest }}
                -D "strom.shards=$REQUESTED_CORES" \
              {{- end }}
                -D "advertised.listeners=INTERNAL://$host:9122,CLIENT://$host:9123{{ if $kafka }},KAFKA://$host:9092{{ end }}"
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- if $shardsFromRequest }}
            # Kubernetes rounds this up to whole cores.
            - name: REQUESTED_CORES
              valueFrom: { resourceFieldRef: { resource: requests.cpu, divisor: "1" } }
            {{- end }}
          {{- with $remote.credentialsSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: internal, containerPort: 9122 }
            - { name: client, containerPort: 9123 }
            {{- if $kafka }}
            - { name: kafka, containerPort: 9092 }
            {{- end }}
            - { name: http, containerPort: 9249 }
          # Log recovery after a crash can take minutes.
          startupProbe:
            httpGet: { path: /health, port: http, scheme: {{ $scheme }} }
            periodSeconds: 5
            failureThreshold: 360
          livenessProbe:
            httpGet: { path: /health, port: http, scheme: {{ $scheme }} }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: http, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/strom }
            - { name: data, mountPath: /var/lib/strom }
            - { name: tmp, mountPath: /tmp }
            {{- if $security.secret }}
            - { name: secrets, mountPath: /etc/strom-secrets, readOnly: true }
            {{- end }}
            {{- if $security.tlsSecret }}
            - { name: tls, mountPath: /etc/strom-tls, readOnly: true }
            {{- end }}
            {{- if ($.Values.metadata).tlsSecret }}
            - { name: etcd-tls, mountPath: /etc/strom-etcd-tls, readOnly: true }
            {{- end }}
            {{- if $remote.existingClaim }}
            - { name: remote, mountPath: /var/lib/strom-remote }
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ $name }} } }
        - { name: tmp, emptyDir: {} }
        {{- with $security.secret }}
        - { name: secrets, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
        {{- with $security.tlsSecret }}
        - { name: tls, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
        {{- with ($.Values.metadata).tlsSecret }}
        - { name: etcd-tls, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
        {{- with $remote.existingClaim }}
        - { name: remote, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
  {{- if eq $role "coordinator" }}
        - { name: data, emptyDir: {} }
  {{- else }}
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
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-{{ $role }}
  labels: {{- include "strom.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "strom.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $role }}
{{- end }}
