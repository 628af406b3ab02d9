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

{{/* Kubernetes takes only strings as labels and annotations, and `--set a=2` gives a number. */}}
{{- define "skein.strings" -}}
{{- range $name, $value := . }}
{{ quote $name }}: {{ toString $value | quote }}
{{- end }}
{{- end -}}

{{/* Limits alert rules to the series that the ServiceMonitor scrapes, so that another release cannot hide an outage. */}}
{{- define "skein.scopedRules" -}}
{{- $labels := dict "namespace" .namespace "service" .service -}}
{{- $scope := printf "namespace=%q,service=%q" .namespace .service -}}
{{- $spec := fromYaml .text -}}
{{- range $spec.groups -}}
{{- range .rules -}}
{{- $scoped := regexReplaceAll `\bskein[_:][\w:]+` .expr (printf "${0}{%s}" $scope) | replace "}{" "," -}}
{{- $_ := set . "expr" $scoped -}}
{{- $_ := set . "labels" (merge (.labels | default dict) $labels) -}}
{{- end -}}
{{- end -}}
{{- toYaml $spec -}}
{{- end -}}

{{- define "skein.podLabels" -}}
{{- $selector := include "skein.selector" . | fromYaml -}}
{{- mergeOverwrite (include "skein.labels" . | fromYaml) (include "skein.strings" .Values.podLabels | fromYaml) $selector | toYaml -}}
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
{{- $public := compact (list (urlParse (.Values.http.publicUrl | default "")).hostname) -}}
{{- concat $own .Values.http.names $public | uniq | join "," -}}
{{- end -}}

{{- define "skein.publicUrl" -}}
{{- if .Values.http.publicUrl -}}
{{ .Values.http.publicUrl }}
{{- else if and .Values.http.names (not (contains "*" (first .Values.http.names))) -}}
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
{{- if (.Values.masterKey).secretName }}
- name: SKEIN_MASTER_KEY_FILE
  value: /etc/skein/secrets/master-key
{{- end }}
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
{{- if .Values.http.login }}
- name: SKEIN_LOGIN_FILE
  value: /etc/skein/secrets/login.yaml
{{- end }}
{{- with .Values.http.trustedProxies }}
- name: SKEIN_TRUSTED_PROXIES
  value: {{ join "," . | quote }}
{{- end }}
{{- if .Values.http.auditReads }}
- name: SKEIN_AUDIT_READS
  value: "true"
{{- end }}
{{- if include "skein.cleansUp" . }}
- name: SKEIN_KEEP_MEMBERS
  value: 1h
{{- end }}
- name: SKEIN_METRICS_HOST
  value: {{ .Values.bindAddress | quote }}
- name: SKEIN_METRICS_PORT
  value: {{ .Values.metrics.port | quote }}
{{- end -}}

{{/* The sources of the projected volume that holds the secrets. */}}
{{- define "skein.secretSources" -}}
{{- $_ := required "joinSecret.secretName is empty. Create a Secret with the join secret, and set its name." .Values.joinSecret.secretName -}}
{{- $files := dict "join-secret" .Values.joinSecret "nats.creds" .Values.nats.credentials "nats-ca.pem" .Values.nats.ca "login-secret" (.Values.http.loginSecret | default dict) "master-key" (.Values.masterKey | default dict) -}}
{{- range $path, $source := $files }}
{{- if $source.secretName }}
- secret:
    name: {{ $source.secretName | quote }}
    items:
      - key: {{ $source.key | default (eq $path "login-secret" | ternary "client-secret" $path) | quote }}
        path: {{ $path }}
{{- end }}
{{- end }}
{{- if .Values.http.login }}
- configMap:
    name: {{ include "skein.name" . }}-login
{{- end }}
{{- end -}}

{{/* Not empty if a scale-down removes what its pods leave behind. */}}
{{- define "skein.cleansUp" -}}
{{- if or (.Values.scaleDown).cleanUp (.Values.autoscaling).enabled }}yes{{ end -}}
{{- end -}}

{{/*
The line that sets the number of pods. An upgrade keeps the number that the autoscaler has chosen, because Kubernetes would take
a missing one for 1. Without access to a cluster, as in `helm template`, the line is left out, so that no sync undoes the autoscaler's work.
*/}}
{{- define "skein.replicas" -}}
{{- if and (.Values.autoscaling).enabled (gt (int .Values.replicas) 0) -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "skein.name" .) -}}
replicas: {{ int .spec.replicas | default $.Values.replicas }}
{{- end -}}
{{- else -}}
replicas: {{ .Values.replicas }}
{{- end -}}
{{- end -}}

{{/* Not empty if the pod has a user namespace. */}}
{{- define "skein.hasUserNamespace" -}}
{{- if and .Values.sandbox.namespaces (ne (toString .Values.sandbox.userNamespaces) "false") }}yes{{ end -}}
{{- end -}}

{{/*
What the node's container needs for the strongest sandbox that the Pod Security level allows. Every level allows a seccomp
profile, with which hosts get namespaces. Their own files and system call filter also need mounts and an unmasked /proc.
*/}}
{{- define "skein.sandboxContext" -}}
{{- $sandbox := .Values.sandbox -}}
{{- $level := $sandbox.podSecurity | default "privileged" -}}
{{- if $sandbox.namespaces -}}
seccompProfile:
  type: Localhost
  localhostProfile: {{ $sandbox.seccompProfile | quote }}
{{- $isRelaxed := and (eq $level "baseline") (semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version) }}
{{- $isUnmasked := and (include "skein.hasUserNamespace" .) (or (eq $level "privileged") $isRelaxed) }}
{{- if $isUnmasked }}
procMount: Unmasked
{{- end }}
{{- if $sandbox.appArmorProfile }}
appArmorProfile:
  type: Localhost
  localhostProfile: {{ $sandbox.appArmorProfile | quote }}
{{- else if and $isUnmasked (eq $level "privileged") }}
appArmorProfile:
  type: Unconfined
{{- end }}
{{- else -}}
seccompProfile:
  type: RuntimeDefault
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
