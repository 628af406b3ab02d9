{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "skein.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "skein.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "skein.selector" . | nindent 6 }}
  policyTypes: [Ingress{{ if $policy.egress }}, Egress{{ end }}]
  ingress:
    # Nodes connect to each other directly, on ports that they choose.
    - from:
        - podSelector:
            matchLabels:
              {{- include "skein.selector" . | nindent 14 }}
    {{- range $port, $peers := dict "http" $policy.httpFrom "metrics" $policy.metricsFrom }}
    - ports:
        - port: {{ $port }}
      {{- with $peers }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
  {{- with $policy.egress }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "skein.selector" $ | nindent 14 }}
    - ports:
        - { port: 53, protocol: UDP }
        - { port: 53, protocol: TCP }
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
