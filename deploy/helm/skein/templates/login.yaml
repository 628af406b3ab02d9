{{- if and (.Values.http.loginSecret).secretName (not .Values.http.login) }}
{{- fail "http.loginSecret has no effect without http.login." }}
{{- end }}
{{- with .Values.http.login }}
{{- if hasKey . "clientSecret" }}
{{- fail "http.login.clientSecret would be visible in a ConfigMap. Store it in a Secret, and set http.loginSecret.secretName." }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "skein.name" $ }}-login
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "skein.labels" $ | nindent 4 }}
data:
  # Nodes read this at each login, so a change needs no restart.
  login.yaml: |
    {{- if ($.Values.http.loginSecret).secretName }}
    {{- mergeOverwrite (deepCopy .) (dict "clientSecretFile" "/etc/skein/secrets/login-secret") | toYaml | nindent 4 }}
    {{- else }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
