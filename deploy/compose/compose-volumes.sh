# shellcheck shell=bash
# What the set-up scripts of compose.yaml do with volumes. They run as root, in a folder with some of these:
#
#   1, 2, 3                the nodes
#   keys                   copies of cluster.yaml, data/nodes.yaml and the keys of the nodes
#   admin, console, etcd   the credentials of one user each, with tokens and certificates
#   access                 the folder of the host
set -euo pipefail
shopt -s inherit_errexit
umask 077

warn() {
  echo "${0##*/}: $*" >&2
}

fail() {
  warn "$@"
  exit 1
}

# Tells whether a file matches the pattern $1.
exists() {
  compgen -G "$1" >/dev/null
}

# Replaces the file $1 by the line or lines $2, atomically. An unchanged file needs no room on the disk.
store() {
  [[ ! -f $1 || $(<"$1") != "$2" ]] || return 0
  printf '%s\n' "$2" >"$1.new" && chown --reference="${1%/*}" "$1.new" && sync "$1.new" && mv "$1.new" "$1"
}

# Gives each node a key unless it has one, and the configuration of a cluster with the name $1.
configure_nodes() {
  local node key text="cluster: $1"$'\nnodes:'
  for node in 1 2 3; do
    key=$(paxledger keygen "$node/data/node-$node.key")
    text+=$'\n'"  - {id: $node, peer: paxledger-$node:7201, client: paxledger-$node:7101, http: 127.0.0.1:7301, key: \"$key\"}"
  done
  for node in 1 2 3; do store "$node/cluster.yaml" "$text"; done
  chown --recursive paxledger: 1/ 2/ 3/
  sync --file-system 1 2 3
}

# Prints the names of the users, once the cluster answers.
list_users() {
  local answer deadline=$((SECONDS + 300))
  until answer=$(paxledger user list -f keys/cluster.yaml --timeout 20s -o json); do
    ((SECONDS < deadline)) || fail "waited 5 minutes for a majority of the nodes: $answer"
    sleep 1
  done
  jq --raw-output '.users[].name' <<<"$answer"
}

# Keeps the credentials of the user $2, who has the role $3, in the volume $1. It never revokes a user.
provide_user() {
  local file=$1/credentials users
  users=$(list_users)
  chown paxledger: "$1"
  if ! grep --quiet --line-regexp --fixed-strings -- "$2" <<<"$users"; then
    # This tries the volume first, because the secret of a user is printed only once.
    head -c 16384 /dev/zero >"$file.new"
    paxledger user add --role "$3" -f keys/cluster.yaml --timeout 60s -- "$2" >"$file.new"
    chown paxledger: "$file.new"
    mv "$file.new" "$file"
    sync --file-system "$file"
  elif [[ ! -s $file ]]; then
    fail "the cluster has a user $2, but the volume $1 lacks its credentials." \
      "To replace them, run \`paxledger user remove $2\` in a node, and start again (docs/guide/compose.md)"
  elif [[ -f keys/data/nodes.yaml ]]; then
    store "$file" "$(grep '^secret:' "$file" && cat keys/data/nodes.yaml)"
  fi
}
