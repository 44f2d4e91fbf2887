{{- if (.Values.restore).enabled }}
{{- if not (kindIs "slice" (.Values.restore.args | default list)) }}
{{- fail "invalid restore.args; expected a list, as in --set 'restore.args={--accept-loss}'" }}
{{- end }}
{{- $likeCoordinator := list . "coordinator" }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so each upgrade replaces it.
  name: {{ include "strom.name" . }}-restore-{{ list .Release.Revision .Chart .Values | toJson | sha256sum | trunc 8 }}
  labels:
    {{- include "strom.labels" . | nindent 4 }}
    app.kubernetes.io/component: restore
spec:
  # The restore is refused until the servers have stopped and the metadata store runs. These retries take about ten minutes.
  backoffLimit: 6
  template:
    metadata:
      labels:
        {{- include "strom.labels" . | nindent 8 }}
        app.kubernetes.io/component: restore
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "strom.name" . }}
      {{- include "strom.pod" $likeCoordinator | nindent 6 }}
      containers:
        - name: restore
          {{- include "strom.image" . | nindent 10 }}
          command:
            - strom
            - cluster
            - restore
            - --config=/etc/strom/server.yaml
            {{- if .Values.security.secret }}
            - --config=/etc/strom-secrets/secrets.yaml
            {{- end }}
            {{- if ne (toString .Values.restore.dryRun) "false" }}
            - --dry-run
            {{- end }}
            {{- range .Values.restore.args }}
            - {{ quote . }}
            {{- end }}
          env: {{- include "strom.extra" (append $likeCoordinator "extraEnv") | nindent 12 }}
          resources: {{- toYaml .Values.coordinator.resources | nindent 12 }}
          {{- include "strom.serverInputs" $likeCoordinator | nindent 10 }}
      volumes: {{- include "strom.serverVolumes" $likeCoordinator | nindent 8 }}
{{- end }}
