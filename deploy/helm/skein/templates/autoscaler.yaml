{{- $scaling := .Values.autoscaling | default dict }}
{{- if $scaling.enabled }}
{{- $most := int ($scaling.maxReplicas | default 10) }}
{{- if lt $most (int .Values.replicas) }}
{{- fail (printf "autoscaling.maxReplicas is %d, which is less than replicas (%d), the smallest size." $most (int .Values.replicas)) }}
{{- end }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ include "skein.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "skein.labels" . | nindent 4 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: {{ include "skein.name" . }}
  # An autoscaler leaves a StatefulSet of 0 replicas stopped.
  minReplicas: {{ max 1 .Values.replicas }}
  maxReplicas: {{ $most }}
  metrics:
    - type: Pods
      pods:
        metric:
          name: skein_capacity_wait_seconds
        target:
          type: AverageValue
          averageValue: {{ $scaling.backlogAgeSeconds | default 5 | quote }}
  # An age is not proportional to the missing capacity, and each change moves partitions, so the steps are small.
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 30
      policies:
        - { type: Pods, value: 2, periodSeconds: 120 }
    scaleDown:
      stabilizationWindowSeconds: 900
      policies:
        - { type: Pods, value: 1, periodSeconds: 600 }
{{- end }}
