{{- $name := include "strom.name" . }}
{{- $given := include "strom.givenOptions" . | fromJson }}
{{- $zoneLabel := include "strom.zoneLabel" . }}
{{- $isrWait := ternary "30min" (toString .Values.tablet.isrWait | nospace) (kindIs "invalid" .Values.tablet.isrWait) }}
{{- if not (regexMatch "^(0|[0-9]{1,6}(s|m|min|h|d))$" $isrWait) }}
{{- fail "invalid tablet.isrWait; expected a duration, such as 90s, 30min or 2h" }}
{{- end }}
{{- $restoring := (.Values.restore).enabled | default false }}
{{- if not (kindIs "bool" $restoring) }}{{ fail "invalid restore.enabled; expected true or false, without quotes" }}{{ end }}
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
{{- $shardsFromRequest := and $requests.cpu (not $limits.cpu) (not (hasKey $given "strom.shards")) }}
{{- $rackFromZone := and (eq $role "tablet") (not (hasKey $given "tablet-server.rack")) }}
{{- $readsNode := and $rackFromZone ($.Values.zones).readNodes }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-{{ $role }}
  labels: {{- include "strom.labels" $ | nindent 4 }}
spec:
  serviceName: {{ $name }}-headless
  replicas: {{ ternary 0 $values.replicas $restoring }}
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
      # A graceful shutdown fsyncs every modified log.
      terminationGracePeriodSeconds: 120
      {{- include "strom.pod" (list $ $role) | nindent 6 }}
      {{- include "strom.spread" (list $ $role) | nindent 6 }}
      {{- if $readsNode }}
      # Only this container gets the service account's token.
      initContainers:
        - name: zone
          {{- include "strom.image" $ | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              node=$(sed 's/^/Authorization: Bearer /' /etc/strom-api/token |
                curl --silent --show-error --fail --max-time 30 --header @- --cacert /etc/strom-api/ca.crt \
                  "https://kubernetes.default.svc/api/v1/nodes/$NODE_NAME")
              printf %s "$node" | grep -o "\"$ZONE_LABEL\": *\"[^\"]*" | head -n 1 | cut -d '"' -f 4 | grep . >/tmp/zone || {
                echo "node $NODE_NAME has no label $ZONE_LABEL; add it, or change zones.label" >&2
                exit 1
              }
          env:
            - { name: ZONE_LABEL, value: {{ quote $zoneLabel }} }
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
          resources: {{- toYaml $resources | nindent 12 }}
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            - { name: kubernetes-api, mountPath: /etc/strom-api, readOnly: true }
      {{- end }}
      containers:
        - name: strom
          {{- include "strom.image" $ | nindent 10 }}
          command:
            - sh
            - -c
            - |
              host=$POD_NAME.{{ $name }}-headless.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
              {{- if $readsNode }}
              read -r ZONE </tmp/zone
              {{- end }}
              exec strom {{ $role }} --config /etc/strom/server.yaml \
              {{- if $security.secret }}
                --config /etc/strom-secrets/secrets.yaml \
              {{- end }}
              {{- if eq $role "tablet" }}
                -D "tablet-server.id=${POD_NAME##*-}" \
              {{- end }}
              {{- if $rackFromZone }}
                ${ZONE:+-D "tablet-server.rack=$ZONE"} \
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
            {{- if and $rackFromZone (not $readsNode) }}
            # Since version 1.35, Kubernetes copies the node's zone to the pod. Without the label, this is empty.
            - name: ZONE
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['{{ $zoneLabel }}']" } }
            {{- end }}
            {{- include "strom.extra" (list $ $role "extraEnv") | nindent 12 }}
          ports:
            - { name: internal, containerPort: 9122 }
            - { name: client, containerPort: 9123 }
            {{- if $kafka }}
            - { name: kafka, containerPort: 9092 }
            {{- end }}
            {{- if ($.Values.postgres).enabled }}
            - { name: postgres, containerPort: 5433 }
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
            httpGet: { path: "/ready{{ if eq $role "tablet" }}?isr_wait={{ $isrWait }}{{ end }}", port: http, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $resources | nindent 12 }}
          {{- include "strom.serverInputs" (list $ $role) | nindent 10 }}
      volumes:
        {{- include "strom.serverVolumes" (list $ $role) | nindent 8 }}
        {{- if $readsNode }}
        - name: kubernetes-api
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
        {{- end }}
  {{- if eq $role "tablet" }}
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
