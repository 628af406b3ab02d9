{{/* The name of a StatefulSet may have 52 characters, because a revision hash is appended to it. */}}
{{- define "skein.name" -}}
{{- $name := ternary .Release.Name (printf "%s-skein" .Release.Name) (contains "skein" .Release.Name) -}}
{{- $name | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "skein.selector" -}}
app.kubernetes.io/name: skein
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "skein.labels" -}}
{{ include "skein.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{/* The host names that the HTTP API accepts, separated by commas. */}}
{{- define "skein.httpNames" -}}
{{- $service := include "skein.name" . -}}
{{- $qualified := printf "%s.%s" $service .Release.Namespace -}}
{{- $own := list $service $qualified (printf "%s.svc" $qualified) (printf "%s.svc.cluster.local" $qualified) -}}
{{- concat $own .Values.http.names | join "," -}}
{{- end -}}

{{- define "skein.env" -}}
{{- if not .Values.nats.urls }}
{{- fail "nats.urls is empty. Set it to the URLs of your NATS servers, such as {nats://nats:4222}." }}
{{- end -}}
- name: SKEIN_DATA_DIR
  value: /var/lib/skein/data
- name: SKEIN_CLUSTER
  value: {{ .Values.cluster | quote }}
- name: SKEIN_NATS_URL
  value: {{ join "," .Values.nats.urls | quote }}
- name: SKEIN_JOIN_SECRET_FILE
  value: /etc/skein/secrets/join-secret
{{- if .Values.nats.credentials.secretName }}
- name: SKEIN_NATS_CREDS
  value: /etc/skein/secrets/nats.creds
{{- end }}
{{- if .Values.nats.ca.secretName }}
- name: SKEIN_NATS_CA
  value: /etc/skein/secrets/nats-ca.pem
{{- end }}
- name: SKEIN_DIRECT_HOST
  valueFrom:
    fieldRef:
      fieldPath: status.podIP
- name: SKEIN_HTTP_HOST
  value: {{ .Values.bindAddress | quote }}
- name: SKEIN_HTTP_PORT
  value: {{ .Values.http.port | quote }}
- name: SKEIN_HTTP_NAME
  value: {{ include "skein.httpNames" . | quote }}
- name: SKEIN_BEHIND_PROXY
  value: "true"
- name: SKEIN_METRICS_HOST
  value: {{ .Values.bindAddress | quote }}
- name: SKEIN_METRICS_PORT
  value: {{ .Values.metrics.port | quote }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* The sources of the projected volume that holds the secrets. */}}
{{- define "skein.secretSources" -}}
{{- $_ := required "joinSecret.secretName is empty. Create a Secret with the join secret, and set its name." .Values.joinSecret.secretName -}}
{{- $files := dict "join-secret" .Values.joinSecret "nats.creds" .Values.nats.credentials "nats-ca.pem" .Values.nats.ca -}}
{{- range $path, $source := $files }}
{{- if $source.secretName }}
- secret:
    name: {{ $source.secretName | quote }}
    items:
      - key: {{ $source.key | quote }}
        path: {{ $path }}
{{- end }}
{{- end }}
{{- end -}}
