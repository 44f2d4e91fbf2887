{{- /* Refuses values that would otherwise be ignored or misread. This file renders no object. */ -}}
{{- $sections := dict
      "backup" "url, existingClaim"
      "kafka" "enabled, tls"
      "lake" "tiering"
      "postgres" "enabled, tls"
      "remoteStorage" "url, existingClaim, credentialsSecret"
      "restore" "enabled, dryRun, args"
      "security" "secret, tlsSecret, tlsListeners"
      "zones" "label, required, readNodes" -}}
{{- range $section, $valid := $sections -}}
{{- range $key, $value := index $.Values $section -}}
{{- if not (or (has $key (splitList ", " $valid)) (kindIs "invalid" $value)) -}}
{{- fail (printf "unknown value %s.%s; valid keys: %s" $section $key $valid) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* A template treats every nonempty string as true, including "false". */ -}}
{{- range list "kafka.enabled" "metadata.confirmMove" "podMonitor.enabled" "postgres.enabled" "zones.readNodes" "zones.required" -}}
{{- $path := splitList "." . -}}
{{- $value := get (index $.Values (first $path) | default dict) (last $path) -}}
{{- if and $value (ne (toString $value) "true") }}{{ fail (printf "invalid %s; expected true or false, without quotes" .) }}{{ end -}}
{{- end -}}
