{{/* `helm upgrade --reuse-values` omits the defaults of newer values, so the templates must work without them. */}}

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

{{- define "skein.podLabels" -}}
{{- $selector := include "skein.selector" . | fromYaml -}}
{{- mergeOverwrite (include "skein.labels" . | fromYaml) (.Values.podLabels | default dict) $selector | toYaml -}}
{{- end -}}

{{- define "skein.image" -}}
{{- $image := .Values.image -}}
{{- $repository := required "image.repository is empty. Build deploy/Containerfile, push the image, and set its repository." $image.repository -}}
{{- if $image.digest -}}
{{ $repository }}@{{ $image.digest }}
{{- else if or (kindIs "float64" $image.tag) (kindIs "int64" $image.tag) -}}
{{- /* A number from a values file is a float, which would be printed with an exponent. */ -}}
{{ $repository }}:{{ int64 $image.tag }}
{{- else -}}
{{ $repository }}:{{ $image.tag | default .Chart.AppVersion }}
{{- end -}}
{{- end -}}

{{- define "skein.dataDir" -}}
/var/lib/skein/data
{{- end -}}

{{/*
The host names that the HTTP API accepts, separated by commas. The kubelet fills in the pod's name,
so that a change of replicas restarts no pod.
*/}}
{{- define "skein.httpNames" -}}
{{- $service := include "skein.name" . -}}
{{- $domain := .Values.clusterDomain | default "cluster.local" -}}
{{- $own := list -}}
{{- range $name := list $service (printf "$(STATEFULSET_POD_NAME).%s-nodes" $service) -}}
{{- $qualified := printf "%s.%s" $name $.Release.Namespace -}}
{{- $own = concat $own (list $name $qualified (printf "%s.svc" $qualified) (printf "%s.svc.%s" $qualified $domain)) -}}
{{- end -}}
{{- concat $own .Values.http.names | join "," -}}
{{- end -}}

{{- define "skein.publicUrl" -}}
{{- if .Values.http.publicUrl -}}
{{ .Values.http.publicUrl }}
{{- else if .Values.http.names -}}
https://{{ first .Values.http.names }}
{{- end -}}
{{- end -}}

{{/* extraEnv comes last and keeps its order, because a variable can refer only to earlier ones. */}}
{{- define "skein.env" -}}
{{- $extra := .Values.extraEnv | default list -}}
{{- $replaced := list -}}
{{- range $extra -}}
{{- $replaced = append $replaced .name -}}
{{- end -}}
{{- if not (or .Values.nats.urls (.Values.nats.urlsSecret).secretName (has "SKEIN_NATS_URL" $replaced)) -}}
{{- fail "nats.urls is empty. Set it to the URLs of your NATS servers, such as {nats://nats:4222}, or set nats.urlsSecret.secretName." -}}
{{- end -}}
{{- if eq (int .Values.http.port) (int .Values.metrics.port) -}}
{{- fail (printf "http.port and metrics.port are both %d. Give them different ports." (int .Values.http.port)) -}}
{{- end -}}
{{- $own := list -}}
{{- range include "skein.ownEnv" . | fromYamlArray -}}
{{- if not (has .name $replaced) -}}
{{- $own = append $own . -}}
{{- end -}}
{{- end -}}
{{- concat $own $extra | toYaml -}}
{{- end -}}

{{- define "skein.ownEnv" -}}
- name: STATEFULSET_POD_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: SKEIN_DATA_DIR
  value: {{ include "skein.dataDir" . }}
- name: SKEIN_CLUSTER
  value: {{ .Values.cluster | quote }}
- name: SKEIN_NATS_URL
  {{- if (.Values.nats.urlsSecret).secretName }}
  valueFrom:
    secretKeyRef:
      name: {{ .Values.nats.urlsSecret.secretName | quote }}
      key: {{ .Values.nats.urlsSecret.key | default "nats-urls" | quote }}
  {{- else }}
  value: {{ join "," .Values.nats.urls | quote }}
  {{- end }}
{{- with .Values.nats.storage }}
{{- $sizes := list }}
{{- range $stream, $size := . }}{{ $sizes = append $sizes (printf "%s=%s" $stream $size) }}{{ end }}
- name: SKEIN_STREAM_STORAGE
  value: {{ join "," $sizes | quote }}
{{- end }}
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
{{- with include "skein.publicUrl" . }}
- name: SKEIN_PUBLIC_URL
  value: {{ quote . }}
{{- end }}
- name: SKEIN_METRICS_HOST
  value: {{ .Values.bindAddress | quote }}
- name: SKEIN_METRICS_PORT
  value: {{ .Values.metrics.port | quote }}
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

{{/* Refuses to roll pods whose release cannot share a cluster with this one. Charts up to format 4 set no annotation. */}}
{{- define "skein.refuseUnsafeRollout" -}}
{{- $name := include "skein.name" . -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- if and $live (gt (int .Values.replicas) 0) (gt (int $live.spec.replicas) 0) -}}
{{- $format := dig "metadata" "annotations" "skein/data-format" "4" $live -}}
{{- if lt (int $format) (int (index .Chart.Annotations "skein/oldest-writable-format")) -}}
{{- fail (printf "%s runs data format %s or older, which cannot share a cluster with this release. Take a backup, repeat this command with --set replicas=0 to stop the nodes, and then with --set replicas=%d. See docs/guides/upgrading.md." $name $format (int .Values.replicas)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
