# Three nodes, which wait for deploy/kubernetes-found (docs/guide/kubernetes.md).
# scripts/render-manifests writes this file from deploy/helm/paxledger.
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: paxledger-nodes}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: paxledger-nodes}
data:
  prepare-node: |
    #!/usr/bin/env bash
    # Prepares the volume of a node, which is the current folder, before each start of its pod.
    #
    # The Secret $RELEASE has a copy of all keys and of cluster.yaml. These rules keep the cluster the only one:
    #  1. Entries are added to the Secret, and never replaced.
    #  2. An empty volume draws a key if the Secret has none for it. A used volume adds its key only with its cluster.yaml.
    #     So a Secret with all keys and no cluster.yaml proves that all volumes are empty. Only then is a cluster founded.
    #  3. Only the volume that drew a key votes from the start. One that takes its key from the Secret may replace a lost
    #     volume, so its node first copies the data of the others.
    set -euo pipefail
    # shellcheck source=deploy/helm/paxledger/files/secrets.sh
    source "${0%/*}/secrets.sh"

    readonly NODE=${HOSTNAME##*-}
    readonly KEY=node-$NODE.key SECRET=$scratch/secret
    readonly SETTINGS_LINE='# The values of the chart follow.'
    readonly GUIDE='See "Lost volumes and Secrets" in docs/guide/kubernetes.md.'

    cluster_name() {
      sed -nE 's/^cluster: *["'\'']?([A-Za-z0-9_.-]+).*/\1/p' "$1"
    }

    # update FILE FOLDER: copies the file atomically. On a full volume, the node starts with the file that it has.
    update() {
      local target=$2/${1##*/}
      cmp -s "$1" "$target" && return
      install -D -m 600 "$1" "$target.new" && sync "$target.new" && mv "$target.new" "$target" && return
      [[ -s $target || -e data/node-$NODE ]] || fail "cannot write $target"
      echo "warning: cannot update ${1##*/}; using the old one" >&2
    }

    # Adds what a lost Secret lacks from a used volume.
    refill_secret() {
      local file missing=()
      read_secret "$RELEASE" "$SECRET" || return
      if [[ -e $SECRET/cluster.yaml && $(cluster_name "$SECRET/cluster.yaml") != "$(cluster_name cluster.yaml)" ]]; then
        fail "the volume belongs to the cluster $(cluster_name cluster.yaml)," \
          "but the Secret $RELEASE to $(cluster_name "$SECRET/cluster.yaml"). $GUIDE"
      fi
      for file in "$scratch/kept/cluster.yaml" "data/$KEY" data/http.token data/nodes.yaml; do
        [[ ! -s $file || -e $SECRET/${file##*/} ]] || missing+=("$file")
      done
      ((${#missing[@]})) || return 0
      add_to_secret "$RELEASE" "${missing[@]}" && echo "added to the Secret $RELEASE: ${missing[*]##*/}"
    }

    secret_exists() {
      read_secret "$RELEASE" "$SECRET" && [[ -d $SECRET ]]
    }

    offer_key() {
      [[ ! -e data/node-$NODE ]] || return 1
      paxledger keygen data/drawn.key >/dev/null &&
        sync --file-system data &&
        cp data/drawn.key "$scratch/$KEY" &&
        add_to_secret "$RELEASE" "$scratch/$KEY"
    }

    found_cluster() {
      local id host key
      for ((id = 1; id <= SIZE; id++)); do
        [[ -e $SECRET/node-$id.key ]] || return 1
      done
      printf 'cluster: %s-%08x\nnodes:\n' "$RELEASE" "$SRANDOM" >"$scratch/cluster.yaml" || return
      for ((id = 1; id <= SIZE; id++)); do
        host=$RELEASE-$id.$NAMESPACE.svc
        key=$(paxledger keygen "$SECRET/node-$id.key") || return
        echo "  - {id: $id, peer: \"$host:7201\", client: \"$host:7101\", http: \"$host:7301\", key: \"$key\"}" || return
      done >>"$scratch/cluster.yaml"
      openssl rand -hex 20 | tr -d '\n' >"$scratch/http.token" &&
        add_to_secret "$RELEASE" "$scratch/cluster.yaml" "$scratch/http.token" &&
        echo "founded the cluster $(cluster_name "$scratch/cluster.yaml")"
    }

    # Succeeds if the Secret describes a cluster. Otherwise it takes the next step towards one.
    agree_on_cluster() {
      read_secret "$RELEASE" "$SECRET" || return
      [[ ! -e $SECRET/cluster.yaml ]] || return 0
      if [[ ! -e $SECRET/$KEY ]]; then
        offer_key
      elif ((NODE == 1)); then
        found_cluster
      fi
      return 1
    }

    check_size() {
      local count
      count=$(grep -cE '^[^#]*\bid: ' "$1")
      ((count == SIZE)) || fail "size is $SIZE, but the cluster $(cluster_name "$1") was founded with $count." \
        "Set size to $count. For another size, restore a backup into a new release."
    }

    take_key() {
      if [[ ! -e $SECRET/$KEY ]] || ! grep -qF -e "$(paxledger keygen "$SECRET/$KEY")" "$SECRET"/*.yaml; then
        fail "neither the volume nor the Secret $RELEASE has the key of node $NODE. $GUIDE"
      fi
      if cmp -s data/drawn.key "$SECRET/$KEY"; then
        # The node removes this mark before its first vote (decision 0014).
        echo "node $NODE of cluster $(cluster_name cluster.yaml) has never started" >"data/node-$NODE.never-started"
        sync --file-system data
        mv data/drawn.key "data/$KEY"
      else
        rm -f data/drawn.key
        update "$SECRET/$KEY" data
        echo "took the key of node $NODE from the Secret. It serves only if a majority has kept its volumes. $GUIDE"
      fi
      sync --file-system data
    }

    description=$SECRET/cluster.yaml
    if [[ -s cluster.yaml && -s data/$KEY ]]; then
      mkdir "$scratch/kept"
      sed "/^$SETTINGS_LINE/,\$d" cluster.yaml >"$scratch/kept/cluster.yaml"
      # The first attempt fails if another node adds an entry at the same time.
      refill_secret || refill_secret || echo "warning: cannot use the Secret $RELEASE; the node starts from its volume" >&2
      [[ -e $description ]] || description=$scratch/kept/cluster.yaml
    else
      if [[ $FOUND != true ]]; then
        wait_for "the Secret $RELEASE, which deploy/kubernetes-found or deploy/kubernetes-restore makes" secret_exists
      fi
      wait_for "all $SIZE pods to start, and to add their keys to the Secret $RELEASE" agree_on_cluster
    fi
    check_size "$description"

    printf '%s\n' "$(<"$description")" "$SETTINGS_LINE" "${SETTINGS:-}" >"$scratch/cluster.yaml"
    update "$scratch/cluster.yaml" .
    [[ ! -e $SECRET/http.token ]] || update "$SECRET/http.token" data
    if [[ -e $SECRET/restoring && ! -e data/node-$NODE ]]; then
      touch restoring
    elif [[ -d $SECRET ]]; then
      rm -f restoring
    fi
    # The list of nodes and the key on the volume may be newer than those of the Secret.
    [[ -s data/nodes.yaml || ! -e $SECRET/nodes.yaml ]] || update "$SECRET/nodes.yaml" data
    [[ -s data/$KEY ]] || take_key
  secrets.sh: |
    # shellcheck shell=bash
    # Reads and writes Secrets through the API server, and waits with a limit. A Secret appears as a folder of files.

    readonly ACCOUNT=/var/run/secrets/kubernetes.io/serviceaccount
    NAMESPACE=$(<"$ACCOUNT/namespace")
    umask 077
    scratch=$(mktemp -d)
    trap 'rm -r "$scratch"' EXIT
    trap 'exit 143' TERM

    fail() {
      echo "error: $*" >&2
      exit 1
    }

    # wait_for WHAT COMMAND…: repeats the command until it succeeds. `set -e` does not hold inside of it.
    wait_for() {
      local limit=${WAIT_SECONDS:-600} start=$SECONDS
      "${@:2}" && return
      echo "waiting for $1"
      until sleep 1 && "${@:2}"; do
        ((SECONDS - start < limit)) || fail "waited $limit s for $1"
      done
    }

    # request PATH CODES [OPTION…]: succeeds if the status matches the pattern CODES. The body is in $scratch/answer.
    request() {
      local host=$KUBERNETES_SERVICE_HOST code
      [[ $host != *:* ]] || host=[$host]
      code=$(curl --silent --show-error --max-time 20 --noproxy '*' --cacert "$ACCOUNT/ca.crt" \
        --header @<(echo "Authorization: Bearer $(<"$ACCOUNT/token")") \
        --output "$scratch/answer" --write-out '%{http_code}' "${@:3}" \
        "https://$host:$KUBERNETES_SERVICE_PORT/api/v1/namespaces/$NAMESPACE/secrets/$1") || return
      [[ ! $code =~ $2 ]] || return 0
      echo "the API server answered $code for the Secret ${1%%\?*}: $(jq --raw-output .message "$scratch/answer")" >&2
      return 1
    }

    # read_secret NAME FOLDER: afterwards, the folder exists only if the Secret does.
    read_secret() {
      local entries name content
      request "$1" '200|404' || return
      rm -rf "$2"
      grep -q '"kind": *"Secret"' "$scratch/answer" || return 0
      entries=$(jq --raw-output '.data // {} | to_entries[] | "\(.key) \(.value)"' "$scratch/answer") || return
      mkdir "$2" || return
      [[ $entries ]] || return 0
      while read -r name content; do
        base64 --decode <<<"$content" >"$2/$name" || return
      done <<<"$entries"
    }

    # apply_secret QUERY NAME FILE…: a server-side apply, which also creates the Secret.
    # Each call is a field manager of its own, so it conflicts with each entry that has another value.
    apply_secret() {
      local file content entries=
      for file in "${@:3}"; do
        content=$(base64 --wrap=0 "$file") || return
        entries+="\"${file##*/}\": \"$content\","
      done
      request "$2?fieldManager=paxledger-$SRANDOM$SRANDOM&$1" '200|201' \
        --request PATCH --header 'Content-Type: application/apply-patch+yaml' --data-binary @- <<END
    {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "$2"}, "data": {${entries%,}}}
    END
    }

    # add_to_secret NAME FILE…: adds all files or none. The API server refuses to replace an entry.
    add_to_secret() {
      apply_secret force=false "$@"
    }

    # replace_in_secret NAME FILE…
    replace_in_secret() {
      apply_secret force=true "$@"
    }

    # remove_from_secret NAME ENTRY
    remove_from_secret() {
      request "$1" 200 --request PATCH --header 'Content-Type: application/merge-patch+json' \
        --data-binary "{\"data\": {\"$2\": null}}"
    }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: paxledger-nodes}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: ["paxledger"]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: paxledger-nodes}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: paxledger-nodes}
subjects: [{kind: ServiceAccount, name: paxledger-nodes}]
---
# Prometheus can find the pods by this Service.
apiVersion: v1
kind: Service
metadata: {name: "paxledger"}
spec: {clusterIP: None, selector: {app: "paxledger"}, ports: [{name: http, port: 7301}]}
---
# Nodes and clients find node 1 by this name.
apiVersion: v1
kind: Service
metadata: {name: paxledger-1}
spec:
  selector: {statefulset.kubernetes.io/pod-name: paxledger-1}
  publishNotReadyAddresses: true
  ports: [{name: client, port: 7101}, {name: peer, port: 7201}]
---
# Nodes and clients find node 2 by this name.
apiVersion: v1
kind: Service
metadata: {name: paxledger-2}
spec:
  selector: {statefulset.kubernetes.io/pod-name: paxledger-2}
  publishNotReadyAddresses: true
  ports: [{name: client, port: 7101}, {name: peer, port: 7201}]
---
# Nodes and clients find node 3 by this name.
apiVersion: v1
kind: Service
metadata: {name: paxledger-3}
spec:
  selector: {statefulset.kubernetes.io/pod-name: paxledger-3}
  publishNotReadyAddresses: true
  ports: [{name: client, port: 7101}, {name: peer, port: 7201}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: "paxledger"}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: "paxledger"}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: "paxledger"}
spec:
  serviceName: "paxledger"
  replicas: 3
  ordinals: {start: 1}
  podManagementPolicy: Parallel  # A node is ready once a majority runs.
  selector: {matchLabels: {app: "paxledger"}}
  template:
    metadata: {"annotations":{"kubectl.kubernetes.io/default-container":"paxledger"},"labels":{"app":"paxledger"}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 900
        runAsGroup: 900
        fsGroup: 900
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      serviceAccountName: paxledger-nodes
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {topologyKey: "kubernetes.io/hostname", labelSelector: {matchLabels: {app: "paxledger"}}}
      initContainers:
        - name: prepare
          image: paxledger:0.7.0
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
          command: [bash, /scripts/prepare-node]
          env:
            - {name: RELEASE, value: "paxledger"}
            - {name: SIZE, value: "3"}
            - {name: FOUND, value: "false"}
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 2Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/paxledger}
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: scratch, mountPath: /tmp}
            - {name: account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      containers:
        - name: paxledger
          image: paxledger:0.7.0
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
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
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 2Gi
          volumeMounts:
            - {name: data, mountPath: /var/lib/paxledger}
            - {name: temporary, mountPath: /var/tmp}
      volumes:
        - {name: temporary, emptyDir: {}}
        - {name: scripts, configMap: {name: paxledger-nodes}}
        - {name: scratch, emptyDir: {medium: Memory}}
        - name: account
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
              - downwardAPI: {items: [{path: namespace, fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}]}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: "20Gi"}}
