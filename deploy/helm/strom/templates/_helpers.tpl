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

{{/* Takes the result, a prefix and a map. Helm nests the key of --set config.a.b=c, which the server would not know. */}}
{{- define "strom.flatten" -}}
{{- $flat := first . -}}
{{- $prefix := index . 1 -}}
{{- range $name, $value := last . -}}
{{- $key := print $prefix $name -}}
{{- if kindIs "map" $value -}}
{{- include "strom.flatten" (list $flat (print $key ".") $value) -}}
{{- else if not (kindIs "invalid" $value) -}}
{{- $items := list -}}
{{- range ternary $value (list $value) (kindIs "slice" $value) -}}
{{- /* toJson keeps Helm from writing a large integer as 1e+06. */ -}}
{{- $items = append $items (ternary . (toJson .) (kindIs "string" .)) -}}
{{- end -}}
{{- $text := join "," $items | trim -}}
{{- /* The nested spelling sorts first, and so takes precedence over the defaults in values.yaml. */ -}}
{{- $defaults := dict "default.replication.factor" "3" "log.replica.min-in-sync-replicas-number" "2" "zookeeper.client.session-timeout" "10 s" -}}
{{- if not (hasKey $flat $key) -}}
{{- $_ := set $flat $key $text -}}
{{- else if not (has $text (list (get $flat $key) (index $defaults $name))) -}}
{{- fail (printf "config has two values for %s, one of them with nested keys; remove one" $key) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The options in `config`, as JSON with dotted keys and string values. */}}
{{- define "strom.givenOptions" -}}
{{- $flat := dict -}}
{{- include "strom.flatten" (list $flat "" .Values.config) -}}
{{- toJson $flat -}}
{{- end -}}

{{/* The built-in worker would take the tables away from a Flink tiering job, so an upgrade does not turn it on. */}}
{{- define "strom.lakeTiering" -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "strom.name" .) }}
{{- if (.Values.lake).tiering -}}
{{- if not (has .Values.lake.tiering (list "builtin" "external")) }}{{ fail "invalid lake.tiering; valid values: builtin, external" }}{{ end -}}
{{- .Values.lake.tiering -}}
{{- else if $installed -}}
{{- if contains "strom.lake.tiering: builtin" (dig "data" "server.yaml" "" $installed) }}builtin{{ end -}}
{{- else if not (hasKey (include "strom.givenOptions" . | fromJson) "datalake.format") -}}
builtin
{{- end -}}
{{- end -}}

{{- define "strom.storeUri" -}}^(s3a?|abfss?|gs|oss|cosn?|obs)://.{{- end -}}

{{/* One spelling for each scheme, with a final slash. */}}
{{- define "strom.comparableUri" -}}
{{- print (trimSuffix "/" .) "/" | replace "s3a://" "s3://" | replace "abfs://" "abfss://" | replace "cos://" "cosn://" -}}
{{- end -}}

{{- define "strom.backupDir" -}}
{{- $backup := .Values.backup | default dict -}}
{{- $remote := .Values.remoteStorage -}}
{{- if and $backup.url $backup.existingClaim -}}
{{- fail "set at most one of backup.url and backup.existingClaim" -}}
{{- else if and $backup.url (not (regexMatch (include "strom.storeUri" .) $backup.url)) -}}
{{- fail "invalid backup.url; expected a URI with s3://, abfss://, gs://, oss://, cosn:// or obs://" -}}
{{- else if or (and $backup.url $remote.url (hasPrefix (include "strom.comparableUri" (toString $remote.url))
                                                       (include "strom.comparableUri" (toString $backup.url))))
               (and $backup.existingClaim (eq $backup.existingClaim (toString $remote.existingClaim))) -}}
{{- fail "the backup holds secrets, so it must be outside remoteStorage, which clients can read" -}}
{{- end -}}
{{- if $backup.existingClaim }}/var/lib/strom-backup{{ else }}{{ $backup.url | default "" }}{{ end -}}
{{- end -}}

{{- define "strom.config" -}}
{{- $remote := .Values.remoteStorage -}}
{{- if eq (empty $remote.url) (empty $remote.existingClaim) -}}
{{- fail "set exactly one of remoteStorage.url and remoteStorage.existingClaim" -}}
{{- else if and $remote.url (not (regexMatch (include "strom.storeUri" .) $remote.url)) -}}
{{- fail "invalid remoteStorage.url; expected a URI with s3://, abfss://, gs://, oss://, cosn:// or obs://, or set remoteStorage.existingClaim instead" -}}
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
{{- if (.Values.postgres).enabled -}}
{{- $_ := merge $options (dict
      "strom.postgres.listen" "0.0.0.0:5433"
      "strom.postgres.tls" (ternary "false" "true" (or (empty .Values.security.tlsSecret) (eq (toString .Values.postgres.tls) "false")))) -}}
{{- end -}}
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
{{- with include "strom.backupDir" . }}{{ $_ := set $options "strom.backup.dir" . }}{{ end -}}
{{- with include "strom.lakeTiering" . }}{{ $_ := set $options "strom.lake.tiering" . }}{{ end -}}
{{- range $key, $value := include "strom.givenOptions" . | fromJson }}{{ $_ := set $options $key $value }}{{ end -}}
{{- range $key, $value := $options -}}
{{ $key }}: {{ $value }}
{{ end -}}
{{- end -}}
