{{/* Leaves room for "-coordinator" and the revision hash that a StatefulSet appends in a label. */}}
{{- define "strom.name" -}}
{{- ternary .Release.Name (printf "%s-strom" .Release.Name) (contains "strom" .Release.Name) | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{- define "strom.selector" -}}
app.kubernetes.io/name: strom
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "strom.labels" -}}
{{ include "strom.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{- define "strom.memberSelector" -}}
{{ include "strom.selector" . }}
app.kubernetes.io/component: metadata
{{- end -}}

{{/* The options of the metadata store, as JSON. */}}
{{- define "strom.storeOptions" -}}
{{- if (.Values.zookeeper).address -}}
{{- dict "zookeeper.address" .Values.zookeeper.address | toJson -}}
{{- else -}}
{{- $name := include "strom.name" . -}}
{{- $members := list -}}
{{- $endpoints := list -}}
{{- range until 3 -}}
{{- $pod := printf "%s-metadata-%d" $name . -}}
{{- $host := printf "%s.%s-headless.%s.svc.%s" $pod $name $.Release.Namespace $.Values.clusterDomain -}}
{{- $members = append $members (printf "%s=%s" $pod $host) -}}
{{- $endpoints = append $endpoints (printf "%s:2379" $host) -}}
{{- end -}}
{{- $options := dict
      "strom.etcd.members" (join "," $members)
      "strom.etcd.endpoints" (join "," $endpoints)
      "strom.etcd.session-timeout" "10 s" -}}
{{- if .Values.metadata.tlsSecret -}}
{{- $_ := merge $options (dict
      "strom.etcd.ssl.ca.path" "/etc/strom-etcd-tls/ca.crt"
      "strom.etcd.ssl.certificate.path" "/etc/strom-etcd-tls/tls.crt"
      "strom.etcd.ssl.key.path" "/etc/strom-etcd-tls/tls.key") -}}
{{- else if .Values.security.secret -}}
{{- fail "set metadata.tlsSecret: without it, anyone who reaches etcd can change users and ACLs" -}}
{{- end -}}
{{- toJson $options -}}
{{- end -}}
{{- end -}}

{{/* Takes the root context and the installed server.yaml. Another store, or etcd with or without TLS, needs an export and an import. */}}
{{- define "strom.checkStore" -}}
{{- $root := first . -}}
{{- $installed := last . -}}
{{- range $key := list "zookeeper.address" "strom.etcd.ssl.ca.path" -}}
{{- $line := printf "(?m)^%s: ." $key -}}
{{- if and $installed (ne (regexMatch $line $installed) (regexMatch $line (include "strom.config" $root))) (not ($root.Values.metadata).confirmMove) -}}
{{- fail "this upgrade adds or removes zookeeper.address or metadata.tlsSecret, which changes the metadata store; keep the installed value, or see metadata.confirmMove in docs/operations/containers.md" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The members get only etcd's options, so that a change of any other does not restart them. */}}
{{- define "strom.memberConfig" -}}
strom.etcd.bind-address: 0.0.0.0
strom.etcd.data.dir: /var/lib/strom/etcd
{{ regexFindAll "(?m)^strom[.]etcd[.].*$" (include "strom.config" .) -1 | join "\n" }}
{{- end -}}

{{- define "strom.config" -}}
{{- $remote := .Values.remoteStorage -}}
{{- if eq (empty $remote.url) (empty $remote.existingClaim) -}}
{{- fail "set exactly one of remoteStorage.url and remoteStorage.existingClaim" -}}
{{- end -}}
{{- $service := include "strom.name" . -}}
{{- $qualified := printf "%s.%s" $service .Release.Namespace -}}
{{- $kafka := .Values.kafka | default dict -}}
{{- $options := dict
      "data.dir" "/var/lib/strom/data"
      "remote.data.dir" ($remote.url | default "/var/lib/strom-remote")
      "bind.listeners" (print "INTERNAL://0.0.0.0:9122,CLIENT://0.0.0.0:9123" (ternary "" ",KAFKA://0.0.0.0:9092" (empty $kafka.enabled)))
      "internal.listener.name" "INTERNAL"
      "strom.http.listen" "0.0.0.0:9249"
      "strom.http.allowed-hosts" (printf "%s,%s,%s.svc,%s.svc.%s" $service $qualified $qualified $qualified .Values.clusterDomain) -}}
{{- $_ := merge $options (include "strom.storeOptions" . | fromJson) -}}
{{- if $kafka.enabled }}{{ $_ := set $options "kafka.enabled" "true" }}{{ end -}}
{{- if .Values.security.secret -}}
{{- $_ := merge $options (dict
      "security.protocol.map" (print "INTERNAL:SASL,CLIENT:SASL" (ternary "" ",KAFKA:SASL" (empty $kafka.enabled)))
      "authorizer.enabled" "true"
      "super.users" "User:admin") -}}
{{- end -}}
{{- if .Values.security.tlsSecret -}}
{{- $withTls := append (splitList "," .Values.security.tlsListeners) (ternary "" "KAFKA" (or (empty $kafka.enabled) (eq (toString $kafka.tls) "false"))) -}}
{{- $_ := merge $options (dict
      "security.ssl.enabled.listeners" ($withTls | compact | uniq | join ",")
      "security.ssl.certificate.path" "/etc/strom-tls/tls.crt"
      "security.ssl.key.path" "/etc/strom-tls/tls.key"
      "security.ssl.ca.path" "/etc/strom-tls/ca.crt"
      "strom.http.tls" "true") -}}
{{- end -}}
{{- range $key, $value := .Values.config }}{{ $_ := set $options $key $value }}{{ end -}}
{{- range $key, $value := $options -}}
{{/* toJson keeps Helm from writing a large integer as 1e+06. */ -}}
{{ $key }}: {{ ternary $value (toJson $value) (kindIs "string" $value) }}
{{ end -}}
{{- end -}}
