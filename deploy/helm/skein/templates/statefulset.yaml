{{- include "skein.refuseUnsafeRollout" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "skein.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "skein.labels" . | nindent 4 }}
  annotations:
    skein/data-format: {{ index .Chart.Annotations "skein/data-format" | quote }}
spec:
  {{- include "skein.replicas" . | nindent 2 }}
  serviceName: {{ include "skein.name" . }}-nodes
  # Nodes may start at the same time. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  {{- if include "skein.cleansUp" . }}
  # A volume holds the cluster's keys. A stop of all nodes is no scale-down.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: {{ ternary "Retain" "Delete" (eq (int .Values.replicas) 0) }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "skein.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "skein.podLabels" . | nindent 8 }}
      annotations:
        {{- mergeOverwrite (dict "kubectl.kubernetes.io/default-container" "skein") (include "skein.strings" .Values.podAnnotations | fromYaml) | toYaml | nindent 8 }}
    spec:
      terminationGracePeriodSeconds: {{ add .Values.termination.delaySeconds .Values.termination.shutdownSeconds }}
      automountServiceAccountToken: false
      # Service links are variables such as SKEIN_HTTP_PORT, which Skein would read as settings.
      enableServiceLinks: false
      {{- if include "skein.hasUserNamespace" . }}
      # Kubernetes unmasks /proc only for a pod in its own user namespace.
      hostUsers: false
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # The default would open every file to the group at every mount.
        fsGroupChangePolicy: OnRootMismatch
      {{- if .Values.persistence.enabled }}
      initContainers:
        # Some storage drivers ignore that policy, and a node refuses a key that its group can read.
        - name: private-data
          image: {{ include "skein.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - /bin/sh
            - -c
            - |
              find "$1/node.key" -perm /070 2>/dev/null | grep -q . || exit 0
              echo "The group can access $1/node.key. Removing the group's permissions from $1." >&2
              # The node reports a key that stays accessible.
              chmod -R g-rwx "$1" || true
            - private-data
            - {{ include "skein.dataDir" . }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
            seccompProfile:
              type: RuntimeDefault
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/skein
      {{- end }}
      containers:
        - name: skein
          image: {{ include "skein.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            {{- prepend .Values.extraArgs "node" | toYaml | nindent 12 }}
          env:
            {{- include "skein.env" . | nindent 12 }}
          {{- with .Values.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: http
              containerPort: {{ .Values.http.port }}
            - name: metrics
              containerPort: {{ .Values.metrics.port }}
          # The HTTP API opens when the node has started, but a restart would not end an outage of
          # NATS, so this probe does not ask for the node's health.
          startupProbe:
            tcpSocket:
              port: http
            periodSeconds: 2
            failureThreshold: {{ div .Values.startupSeconds 2 }}
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Unlike /readyz, this keeps a halted cluster in its Service, where an operator can release it.
          readinessProbe:
            httpGet:
              path: /v1/health
              port: http
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          {{- with .Values.termination.delaySeconds }}
          # SIGTERM follows this hook and drains the node.
          lifecycle:
            preStop:
              sleep:
                seconds: {{ . }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
            {{- include "skein.sandboxContext" . | nindent 12 }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/skein
            - name: tmp
              mountPath: /tmp
            - name: secrets
              mountPath: /etc/skein/secrets
              readOnly: true
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: secrets
          projected:
            # This is mode 0440. The files belong to root and to the fsGroup.
            defaultMode: 288
            sources:
              {{- include "skein.secretSources" . | trim | nindent 14 }}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "skein.selector" . | nindent 20 }}
        {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- range $key := list "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" "topologySpreadConstraints" }}
      {{- with get $.Values $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size | quote }}
  {{- end }}
