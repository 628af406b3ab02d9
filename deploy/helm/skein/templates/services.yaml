# The HTTP API, on any ready node.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "skein.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "skein.labels" . | nindent 4 }}
  {{- with (.Values.service).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  selector:
    {{- include "skein.selector" . | nindent 4 }}
  ports:
    - name: http
      port: {{ .Values.http.port }}
      targetPort: http
---
# Every node, including those that are not ready, for Prometheus.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "skein.name" . }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "skein.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "skein.selector" . | nindent 4 }}
  ports:
    - name: metrics
      port: {{ .Values.metrics.port }}
      targetPort: metrics
