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
