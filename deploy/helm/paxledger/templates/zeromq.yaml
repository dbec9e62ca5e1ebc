{{- if (.Values.zeromq).entries }}
{{- $name := print .Release.Name "-zeromq" }}
{{- $zeromq := .Values.zeromq }}
{{- if not .Values.settings.history }}
  {{- fail "zeromq.entries need settings.history, such as 7d or keep: each node keeps every message on its disk for that long" }}
{{- end }}
{{- if .Values.mirror.from }}
  {{- fail "a mirror takes no messages, so remove zeromq.entries or mirror.from" }}
{{- end }}
{{- include "paxledger.checkEntryAddresses" $zeromq.entries }}
{{- $entries := list }}
{{- $ports := list }}
{{- $keys := list }}
{{- $storage := default (dict "size" "10Gi") $zeromq.storage }}
{{- range $zeromq.entries }}
  {{- if not (hasPrefix $zeromq.prefix (print .topic "#")) }}
    {{- fail (printf "the topic %q of zeromq.entries does not begin with zeromq.prefix" .topic) }}
  {{- end }}
  {{- include "paxledger.checkEntry" . }}
  {{- $entry := set (omit . "port" "curve") "insecure" true }}
  {{- with .curve }}
    {{- $keys = append $keys . | uniq }}
    {{- $folder := print "/etc/paxledger-curve/" . }}
    {{- $_ := set $entry "curve" (dict "secret" (print $folder "/front.key_secret") "clients" $folder) }}
  {{- end }}
  {{- if .port }}
    {{- $ports = append $ports (int .port) }}
    {{- $_ := set $entry "bind" (printf "tcp://0.0.0.0:%d" (int .port)) }}
  {{- end }}
  {{- $entries = append $entries $entry }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}}
spec:
  replicas: {{ $zeromq.replicas }}
  # A PUB socket drops messages while it has no front, so the new pod comes first.
  strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata: {{ include "paxledger.podMetadata" (dict "root" . "app" $name) }}
    spec:
      {{- include "paxledger.pod" . | nindent 6 }}
      {{- if not $zeromq.sharedStorage }}
      # The pods share the volume of the journal, which only one machine can mount.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: {{ $name }}}}}
      {{- end }}
      containers:
        - name: front
          {{- include "paxledger.container" . | nindent 10 }}
          workingDir: /run/paxledger-zeromq  # in memory, so that the front starts on a full disk
          command: [sh, -euc]
          args:
            - |
              install -D -m 600 /etc/paxledger-zeromq/http.token data/http.token
              install -m 600 /etc/paxledger-zeromq/credentials cluster.yaml
              printf '\n%s\n' "$SETTINGS" >>cluster.yaml
              exec paxledger zeromq --file cluster.yaml
          env:
            - name: SETTINGS
              value: {{ dict "zeromq" $entries "zeromq_journal" (dict "dir" "/var/lib/paxledger-zeromq/journal" "size" $storage.size) "zeromq_http" "0.0.0.0:7190" "history" .Values.settings.history | toYaml | include "paxledger.literal" }}
          ports:
            - {name: http, containerPort: 7190}
          livenessProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          # Not /readyz: programs must reach the front during an outage too, because its journal keeps their messages.
          readinessProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 2, timeoutSeconds: 5}
          # The Service must have dropped this pod before its programs connect again.
          lifecycle: {preStop: {exec: {command: [sleep, "5"]}}}
          resources: {{- toYaml $zeromq.resources | nindent 12 }}
          volumeMounts:
            - {name: run, mountPath: /run/paxledger-zeromq}
            - {name: secrets, mountPath: /etc/paxledger-zeromq, readOnly: true}
            - {name: journal, mountPath: /var/lib/paxledger-zeromq}
            {{- range $index, $secret := $keys }}
            - {name: curve-{{ $index }}, mountPath: /etc/paxledger-curve/{{ $secret }}, readOnly: true}
            {{- end }}
      volumes:
        - {name: journal, persistentVolumeClaim: {claimName: {{ $name }}}}
        {{- range $index, $secret := $keys }}
        - {name: curve-{{ $index }}, secret: {secretName: {{ quote $secret }}}}
        {{- end }}
        - {name: run, emptyDir: {medium: Memory}}
        - name: secrets
          projected:
            sources:
              - secret: {name: {{ $name }}}
              - secret: {name: {{ quote .Release.Name }}, items: [{key: http.token, path: http.token}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  annotations: {helm.sh/resource-policy: keep}
{{- $claim := include "paxledger.claim" $storage }}
spec: {{- ternary (replace "ReadWriteOnce" "ReadWriteMany" $claim) $claim (default false $zeromq.sharedStorage) | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}}
spec:
  selector: {app: {{ $name }}}
  ports:
    - {name: http, port: 7190}
    {{- range $ports }}
    - {name: zeromq-{{ . }}, port: {{ . }}}
    {{- end }}
---
# Without `curve`, this is all that protects the topics. A token protects the metrics.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: {{ $name }}}
spec:
  podSelector: {matchLabels: {app: {{ $name }}}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7190}]
    {{- if $ports }}
    - from:
        - podSelector: {matchLabels: {{ dict (print $name "-client") "true" | toJson }}}
        {{- range $zeromq.allowFrom }}
        - {{ toJson . }}
        {{- end }}
      ports:
        {{- range $ports }}
        - {port: {{ . }}}
        {{- end }}
    {{- end }}
{{- end }}
