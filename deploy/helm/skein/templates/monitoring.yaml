{{- $monitor := .Values.metrics.serviceMonitor | default dict }}
{{- if $monitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "skein.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- mergeOverwrite (include "skein.labels" . | fromYaml) ($monitor.labels | default dict) | toYaml | nindent 4 }}
spec:
  # Of the two Services that this selects, only that of the nodes has the port.
  selector:
    matchLabels:
      {{- include "skein.selector" . | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ $monitor.interval | default "15s" }}
{{- end }}
{{- $rules := .Values.metrics.rules | default dict }}
{{- if $rules.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "skein.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- mergeOverwrite (include "skein.labels" . | fromYaml) ($rules.labels | default dict) | toYaml | nindent 4 }}
spec:
  {{- $text := $rules.text | default (.Files.Get "files/rules.yaml") }}
  {{- if $monitor.enabled }}
  {{- include "skein.scopedRules" (dict "text" $text "namespace" .Release.Namespace "service" (printf "%s-nodes" (include "skein.name" .))) | nindent 2 }}
  {{- else }}
  {{- $text | nindent 2 }}
  {{- end }}
{{- end }}
