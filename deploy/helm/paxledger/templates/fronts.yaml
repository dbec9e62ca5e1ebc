{{- if .Values.fronts.enabled }}
{{- $name := print .Release.Name "-etcd" }}
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}}
spec:
  replicas: {{ .Values.fronts.replicas }}
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata: {{ include "paxledger.podMetadata" (dict "root" . "app" $name) }}
    spec:
      topologySpreadConstraints:
        - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: {{ $name }}}}}
      {{- include "paxledger.pod" . | nindent 6 }}
      containers:
        - name: front
          {{- include "paxledger.container" . | nindent 10 }}
          workingDir: /run/paxledger-etcd  # in memory, so that the front starts on a full disk
          command: [sh, -euc]
          args:
            - |
              install -m 600 /etc/paxledger-etcd/credentials .
              exec paxledger etcd --credentials credentials \
                --listen-client-urls https://0.0.0.0:2379 --listen-metrics-urls http://0.0.0.0:2381 \
                --cert-file /etc/paxledger-etcd/tls.crt --key-file /etc/paxledger-etcd/tls.key \
                --trusted-ca-file /etc/paxledger-etcd/ca.crt --client-cert-auth
                {{- if .Values.fronts.requireAuth }} --require-auth{{ end }}
          ports:
            - {name: metrics, containerPort: 2381}
          livenessProbe: {httpGet: {path: /livez, port: metrics}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          {{- if not .Values.mirror.from }}
          {{- /* The fronts of a mirror serve nobody until the promotion, and `helm --wait` must not wait for that. */}}
          readinessProbe: {httpGet: {path: /readyz, port: metrics}, periodSeconds: 5, timeoutSeconds: 10}
          {{- end }}
          resources: {{- toYaml .Values.fronts.resources | nindent 12 }}
          volumeMounts:
            - {name: run, mountPath: /run/paxledger-etcd}
            - {name: temporary, mountPath: /var/tmp}  # a snapshot waits there
            - {name: secret, mountPath: /etc/paxledger-etcd, readOnly: true}
      volumes:
        - {name: run, emptyDir: {medium: Memory}}
        - {name: temporary, emptyDir: {}}
        - {name: secret, secret: {secretName: {{ $name }}}}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}}
spec: {selector: {app: {{ $name }}}, ports: [{name: client, port: 2379}, {name: metrics, port: 2381}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ $name }}}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow  # fronts that wait for their secret must not block a drain
  selector: {matchLabels: {app: {{ $name }}}}
{{- end }}
