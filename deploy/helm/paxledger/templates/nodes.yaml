{{- $name := .Release.Name }}
{{- $size := int .Values.size }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" $name) }}
  {{- fail (printf "invalid release name %q: use up to 40 lowercase letters, digits and '-', and begin with a letter" $name) }}
{{- end }}
{{- if and (hasKey .Values "enabled") (not .Values.enabled) }}
  {{- fail "enabled is false, which has an effect only in a parent chart with `condition: paxledger.enabled`" }}
{{- end }}
{{- define "paxledger.nodeMounts" -}}
- {name: data, mountPath: /var/lib/paxledger}
- {name: temporary, mountPath: /var/tmp}
{{- if .Values.mirror.secret }}
- {name: mirror, mountPath: /etc/paxledger-mirror, readOnly: true}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ quote $name }}}
spec:
  serviceName: {{ quote $name }}
  replicas: {{ $size }}
  ordinals: {start: 1}
  podManagementPolicy: Parallel  # A node is ready once a majority runs.
  selector: {matchLabels: {app: {{ quote $name }}}}
  template:
    {{- $annotations := dict "kubectl.kubernetes.io/default-container" "paxledger" }}
    metadata: {{ include "paxledger.podMetadata" (dict "root" . "app" $name "annotations" $annotations) }}
    spec:
      {{- include "paxledger.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}-nodes
      affinity:
        podAntiAffinity:
          {{- $term := printf "{topologyKey: %q, labelSelector: {matchLabels: {app: %q}}}" .Values.topologyKey $name }}
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ $term }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{ $term }}
          {{- end }}
      initContainers:
        - name: prepare
          {{- include "paxledger.container" . | nindent 10 }}
          command: [bash, /scripts/prepare-node]
          env:
            - {name: RELEASE, value: {{ quote $name }}}
            - {name: SIZE, value: {{ quote $size }}}
            - {name: FOUND, value: {{ quote .Values.found }}}
            {{- with include "paxledger.settings" . }}
            - {name: SETTINGS, value: {{ include "paxledger.literal" . }}}
            {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/paxledger}
            {{- include "paxledger.scriptMounts" . | nindent 12 }}
      containers:
        - name: paxledger
          {{- include "paxledger.container" . | nindent 10 }}
          command: [sh, -euc]
          args:
            - |
              node=${HOSTNAME##*-}
              chmod 600 "data/node-$node.key" data/http.token  # fsGroup may have opened them.
              if [ -e restoring ]; then
                echo "waiting for deploy/kubernetes-restore to bring data/node-$node; the startup probe allows an hour"
                until [ -e "data/node-$node" ]; do sleep 1; done
                rm restoring
              fi
              exec paxledgerd --bind :: --node "$node"
          ports:
            - {name: http, containerPort: 7301}
          startupProbe:  # A node reads its snapshot before it listens.
            {httpGet: {path: /livez, port: http}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          livenessProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 30}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 5, timeoutSeconds: 5}
          # The limit decides how much data fits (docs/reference/memory.md). In production, request all of it.
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts: {{- include "paxledger.nodeMounts" . | nindent 12 }}
        {{- if .Values.mirror.from }}
        # One of these follows etcd, and the others take over if it fails.
        - name: mirror
          {{- include "paxledger.container" . | nindent 10 }}
          # After a promotion, `mirror run` ends at once. The shell stays, or Kubernetes would restart it for ever.
          command: [sh, -euc]
          args:
            - |
              trap 'kill $! && wait $! || true; exit 0' TERM
              while true; do
                paxledger mirror run & wait $!
                sleep 60 & wait $!
              done
          startupProbe:  # The pod is ready once the cluster has a first copy of etcd. A promoted one has only its revision.
            exec:
              command:
                - sh
                - -c
                - >-
                  sed 's/^/Authorization: Bearer /' data/http.token |
                  curl --silent --noproxy '*' --header @- http://127.0.0.1:7301/status |
                  jq 'if .mirror then .mirror.first_revision != null else .revision > 0 end' | grep -q true ||
                  { echo "waiting for the first copy of etcd; see the log of this container"; exit 1; }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 360
          resources: {{- toYaml .Values.mirror.resources | nindent 12 }}
          volumeMounts: {{- include "paxledger.nodeMounts" . | nindent 12 }}
        {{- end }}
      volumes:
        - {name: temporary, emptyDir: {}}
        {{- include "paxledger.scriptVolumes" (print $name "-nodes") | nindent 8 }}
        {{- with .Values.mirror.secret }}
        - {name: mirror, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- /* Clusters from before the chart have three nodes, and no such annotation. */}}
        {{- if ne $size 3 }}
        # This part is immutable, so Kubernetes refuses another size before it stops a node.
        annotations: {paxledger/size: {{ quote $size }}}
        {{- end }}
      spec: {{- include "paxledger.claim" .Values.storage | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ quote $name }}}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: {{ quote $name }}}}}
