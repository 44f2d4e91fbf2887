{{/* The parts that pods share. A template takes the root context, or a list of it and a role. An upgrade with
--reuse-values has no defaults for values that are newer than the installed chart, so the templates repeat them. */}}

{{- define "strom.zoneLabel" -}}
{{- (.Values.zones).label | default "topology.kubernetes.io/zone" -}}
{{- end -}}

{{- define "strom.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (toString (.Values.image.tag | default .Chart.AppVersion)) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{- define "strom.pod" -}}
{{- $root := first . -}}
{{- $values := index $root.Values (last .) -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 9123
  runAsGroup: 9123
  fsGroup: 9123
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
imagePullSecrets: {{- toYaml $root.Values.image.pullSecrets | nindent 2 }}
nodeSelector: {{- toYaml $values.nodeSelector | nindent 2 }}
tolerations: {{- toYaml $values.tolerations | nindent 2 }}
{{- end -}}

{{- define "strom.spread" -}}
{{- $root := first . -}}
{{- $selector := printf "%s\napp.kubernetes.io/component: %s" (include "strom.selector" $root) (last .) -}}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- $selector | nindent 14 }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: {{ include "strom.zoneLabel" $root | quote }}
    whenUnsatisfiable: {{ if ($root.Values.zones).required }}DoNotSchedule{{ else }}ScheduleAnyway{{ end }}
    labelSelector:
      matchLabels: {{- $selector | nindent 8 }}
{{- end -}}

{{/* Also takes the name of a list, and yields the items for all servers, followed by those of the role. */}}
{{- define "strom.extra" -}}
{{- $values := (first .).Values -}}
{{- $role := index . 1 -}}
{{- $shared := ternary list (get $values (last .) | default list) (eq $role "metadata") -}}
{{- $own := get (get $values $role) (last .) | default list -}}
{{- if not (and (kindIs "slice" $shared) (kindIs "slice" $own)) -}}
{{- fail (printf "invalid %s; expected a list in Kubernetes's syntax" (last .)) -}}
{{- end -}}
{{- range concat $shared $own -}}
{{- if not (has (kindOf .value) (list "string" "invalid")) -}}
{{- fail (printf "invalid value of the variable %s; expected a string, so quote it or use --set-string" .name) -}}
{{- end -}}
{{- end -}}
{{- with concat $shared $own }}{{ toYaml . }}{{ end -}}
{{- end -}}

{{/* The credentials and files of a server's container. */}}
{{- define "strom.serverInputs" -}}
{{- $values := (first .).Values -}}
envFrom:
  {{- with $values.remoteStorage.credentialsSecret }}
  - secretRef: { name: {{ quote . }} }
  {{- end }}
  {{- include "strom.extra" (append . "extraEnvFrom") | nindent 2 }}
volumeMounts:
  - { name: config, mountPath: /etc/strom }
  - { name: data, mountPath: /var/lib/strom }
  - { name: tmp, mountPath: /tmp }
  {{- if $values.security.secret }}
  - { name: secrets, mountPath: /etc/strom-secrets, readOnly: true }
  {{- end }}
  {{- if $values.security.tlsSecret }}
  - { name: tls, mountPath: /etc/strom-tls, readOnly: true }
  {{- end }}
  {{- if ($values.metadata).tlsSecret }}
  - { name: etcd-tls, mountPath: /etc/strom-etcd-tls, readOnly: true }
  {{- end }}
  {{- if $values.remoteStorage.existingClaim }}
  - { name: remote, mountPath: /var/lib/strom-remote }
  {{- end }}
  {{- if ($values.backup).existingClaim }}
  - { name: backup, mountPath: /var/lib/strom-backup }
  {{- end }}
  {{- include "strom.extra" (append . "extraVolumeMounts") | nindent 2 }}
{{- end -}}

{{- define "strom.serverVolumes" -}}
{{- $values := (first .).Values -}}
- { name: config, configMap: { name: {{ include "strom.name" (first .) }} } }
- { name: tmp, emptyDir: {} }
{{- if ne (last .) "tablet" }}
- { name: data, emptyDir: {} }
{{- end }}
{{- with $values.security.secret }}
- { name: secrets, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
{{- end }}
{{- with $values.security.tlsSecret }}
- { name: tls, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
{{- end }}
{{- with ($values.metadata).tlsSecret }}
- { name: etcd-tls, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
{{- end }}
{{- with $values.remoteStorage.existingClaim }}
- { name: remote, persistentVolumeClaim: { claimName: {{ quote . }} } }
{{- end }}
{{- with ($values.backup).existingClaim }}
- { name: backup, persistentVolumeClaim: { claimName: {{ quote . }} } }
{{- end }}
{{ include "strom.extra" (append . "extraVolumes") }}
{{- end -}}
