# shellcheck shell=bash
# What an operator and the clients type. The drill sources this file, and so does the script of a failure.
#
# The shell has its own network, mounts and processes. Machine N is the folder mN with a file system of its own, and the
# address 10.0.0.N on loopback. The caller sets PROGRAMS, LAST_RELEASE, PATIENCE and ZEROMQ_PROGRAM.
# No function relies on `set -e`.

export PATH=$PROGRAMS:$PATH:/usr/sbin:/sbin XDG_STATE_HOME=$PWD/state TMPDIR=$PWD LC_ALL=C
umask 077
declare -A pids marks report_ports

fail() {
  echo "$*" >&2
  return 1
}

# exits_with CODE COMMAND…
exits_with() {
  "${@:2}"
  local code=$?
  ((code == $1)) || fail "the exit code is $code, not $1"
}

# eventually COMMAND…: repeats it until it succeeds. Only the last attempt prints.
eventually() {
  local end=$((SECONDS + PATIENCE))
  while ((SECONDS < end)); do
    "$@" &>/dev/null && return
    sleep 0.25
  done
  "$@"
}

# ---- processes

# launch NAME COMMAND…
launch() {
  "${@:2}" &>>"logs/$1.log" &
  pids[$1]=$!
}

# finish NAME: waits for the process, which must succeed.
finish() {
  wait "${pids[$1]}" || fail "$1 has ended with $?: $(tail -n 3 "logs/$1.log")"
}

stop() {
  kill "${pids[$1]}"
  finish "$1"
}

crash() {
  kill -KILL "${pids[$1]}" && exits_with 137 wait "${pids[$1]}"
}

# returns_after_crash MACHINE NAME: kills a process of `paxledger up`, and waits until another one has its pid file.
returns_after_crash() {
  local pid
  read -r pid _ <"$1/data/$2.pid" && kill -KILL "$pid" && eventually has_successor "$1/data/$2.pid" "$pid"
}

has_successor() {
  local pid
  read -r pid _ <"$1" && ((pid != $2)) && kill -0 "$pid"
}

# ---- machines

make_machines() {
  mkdir logs zeromq m1 m2 m3 && ip link set lo up || return
  local machine
  for machine in m1 m2 m3; do
    ip address add "10.0.0.${machine#m}/32" dev lo || return
    mount -t tmpfs -o size=8g,mode=700 disk "$machine" || return
  done
}

# on MACHINE ARGUMENT…: runs paxledger as the administrator of that machine.
on() {
  (cd "$1" && exec paxledger "${@:2}" --timeout "${PATIENCE}s")
}

# prune_on MACHINE OPTION…: before the upgrade, only the last release can tell what its subscribers would lose.
prune_on() {
  PATH=$CLIENTS:$PATH on "$1" prune "${@:2}"
}

# start MACHINE [FOLDER]: runs its node as the service does.
start() {
  launch "$1" "${2:-$PROGRAMS}/paxledgerd" --config "$PWD/$1/cluster.yaml"
}

destroy() {
  crash "$1" && find "$1" -mindepth 1 -delete
}

# prepare MACHINE init|join ARGUMENT…: adds the settings that `join` has not copied.
prepare() {
  local line
  on "$@" --listen "10.0.0.${1#m}" --http-port "730${1#m}" --no-start -o json || return
  sed -i '/^history: keep/d' "$1/cluster.yaml"
  while read -r line; do
    grep -q "^${line%%:*}:" "$1/cluster.yaml" || echo "$line" >>"$1/cluster.yaml"
  done <settings.yaml
}

# join_by MACHINE COMMAND…: joins with the invitation that the command prints.
join_by() {
  local pattern="paxledger join ([^ ]+) '([^']+)'"
  [[ $("${@:2}") =~ $pattern ]] && prepare "$1" join "${BASH_REMATCH[@]:1}"
}

# status_has MACHINE TEXT…: succeeds if the JSON of `status` has all these texts.
status_has() {
  local status text
  status=$(paxledger status -f "$1/cluster.yaml" -o json)
  for text in "${@:2}"; do
    [[ $status == *"$text"* ]] || fail "status lacks $text: $(grep -o '"summary":"[^"]*"' <<<"$status")" || return
  done
}

# has_copies MACHINE COUNT
has_copies() {
  local status
  status=$(paxledger status -f "$1/cluster.yaml" -o json)
  [[ $status =~ \"cluster_version\":[0-9]+,\"history_copies\":$2, ]] || fail "status does not count $2 copies"
}

# settle: waits until `status` says that the operator may continue.
settle() {
  eventually status_has m1 '"takes_writes":true' '"survives":1' '"attention":[]'
}

# is_content_but_for KIND: as `settle` asks, but `status` may have one warning of this kind.
is_content_but_for() {
  local pattern='"attention":\[(\{"kind":"'$1'"[^}]*\})?\]'
  status_has m1 '"takes_writes":true' '"survives":1' && [[ $(paxledger status -f m1/cluster.yaml -o json) =~ $pattern ]]
}

# all_agree_on MEMBER: succeeds if this number is the same in the status of all three nodes.
all_agree_on() {
  local counts
  # A node's counters come last, and may have the same names.
  counts=$(paxledger status -f m1/cluster.yaml -o json | sed 's/{"endpoint"/\n/g' | sed 's/"counters".*//' | grep -o "\"$1\":[0-9]*" | uniq -c)
  [[ $counts == *' 3 "'* ]] || fail "the nodes differ: $counts"
}

scrub_times() {
  paxledger status -f m1/cluster.yaml -o json | grep -o '"completed":[^,}]*' | cat -n
}

# all_scrubbed_since TIMES: succeeds if each node has completed a scrub since scrub_times printed this.
all_scrubbed_since() {
  (($(scrub_times | grep -cvxF "$1") == 3)) || fail "a scrub does not complete: $1"
}

publish_keys() {
  on "$1" member keys >cluster.pub || return
  [[ ! -e $1/data/client.trust ]] || on "$1" member trust ../cluster.pub
}

# update_credentials MACHINE: gives all files of credentials the present list of nodes.
update_credentials() {
  local file secret
  for file in *.credentials; do
    secret=$(grep '^secret:' "$file") && cat "$1/data/nodes.yaml" - <<<"$secret" >"$file" || return
  done
}

# adopt_accounts MACHINE: gives the user `front` the accounts of the removed one. Before the upgrade, that has only an id.
adopt_accounts() {
  local id
  read -r id _ < <(on "$1" user accounts | grep -E '\(removed\).* on +[0-9]+ *$') && on "$1" user accounts front --adopt "$id" --yes
}

# ---- faults

# nth NUMBER FILE…: prints one of the files. Their names differ from run to run.
nth() {
  local files=("${@:2}")
  echo "${files[$1 % ${#files[@]}]}"
}

# flip_bit FILE PERMILLE
flip_bit() {
  local size byte
  size=$(stat -c %s "$1") && byte=$(od -An -tu1 -N1 -j $((size * $2 / 1000)) "$1") || return
  printf '%b' "\\x$(printf %x $((byte ^ 1)))" | dd of="$1" bs=1 seek=$((size * $2 / 1000)) conv=notrunc,nocreat status=none
}

# cut_file FILE PERMILLE
cut_file() {
  local size
  size=$(stat -c %s "$1") && truncate --no-create --size $((size * $2 / 1000)) "$1"
}

# permille_after FILE OFFSET PERMILLE: turns a place in the part after OFFSET into one in the whole file.
permille_after() {
  local size start
  size=$(stat -c %s "$1") && start=$((($2 * 1000 + size - 1) / size)) && echo $((start + (1000 - start) * $3 / 1000))
}

delete_file() {
  rm "$1"
}

# drop_reserve MACHINE: from its next start, the node fills its disk instead of stopping the writes of all.
drop_reserve() {
  sed -i '/disk_reserve/!s/^limits: {/&disk_reserve: 0, /' "$1/cluster.yaml"
}

# shrink_disk MACHINE: leaves little room, so that little memory fills the disk.
shrink_disk() {
  mount -o "remount,size=$(($(df -k --output=used "$1" | tail -n 1) + 8192))k" --options-source=disable disk "$1"
}

# overflows MACHINE: takes all room on its disk, writes a block, and succeeds if its node has noticed.
overflows() {
  exits_with 1 cat /dev/zero >>"$1/ballast" && grow 1 && status_has "$1" '"kind":"disk_full"'
}

# lacks_room MACHINE NODE: as `overflows`, for a node that is behind. It may fail to store a snapshot instead of a block.
lacks_room() {
  exits_with 1 cat /dev/zero >>"$1/ballast" && grow 1 || return
  local kind
  for kind in disk_full snapshot_failed; do
    status_has "$1" "\"kind\":\"$kind\",\"node\":$2" '"survives":0' && has_copies "$1" 2 && return
  done
  return 1
}

free_disk() {
  mount -o remount,size=8g --options-source=disable disk "$1" && rm "$1/ballast"
}

# hang_archive MACHINE NODE: opening a named pipe hangs, as opening a file on a lost network mount does.
hang_archive() {
  local file
  mkdir -p "$1/archive/node-$2" || return
  for file in "$1/data/node-$2"/blocks/*.blocks; do
    mkfifo "$1/archive/node-$2/${file##*/}" || return
  done
}

# start_unread MACHINE: runs its node with a full pipe as its standard error. Only the node holds the other end.
start_unread() {
  mkfifo "$1.pipe" && launch "$1" run_unread "$1"
}

run_unread() {
  exec 2<>"$1.pipe"
  dd if=/dev/zero of="$1.pipe" bs=4096 oflag=nonblock 2>/dev/null
  exec "$PROGRAMS/paxledgerd" --config "$PWD/$1/cluster.yaml"
}

# writes_snapshot DIRECTORY FILE: writes a block, and succeeds if the node has a snapshot that is newer than the file.
writes_snapshot() {
  grow 1 || return
  [[ -n $(find "$1/snapshots" -name '*.snapshot' -newer "$2") ]] || fail "$1 has no new snapshot"
}

# ---- clients

# Clients that use topics must be of the last release until the nodes are upgraded.
CLIENTS=$PROGRAMS

app() {
  "$CLIENTS/paxledger" "$@" -f app.credentials --timeout "${PATIENCE}s" -o json
}

# mark NAME: writes a key, and remembers the revision as a moment for `at`.
mark() {
  [[ $(app put mark "$1") =~ \"revision\":([0-9]+) ]] && marks[$1]=${BASH_REMATCH[1]} && at "$1"
}

at() {
  echo "${marks[$1]}"
}

# grow COUNT: adds so many blocks of a third of a block file.
grow() {
  local i
  for ((i = 0; i < $1; ++i)); do
    head -c 360000 /dev/urandom | app put filler - >/dev/null || return
  done
}

# start_front [PAGE]: waits until the page succeeds.
start_front() {
  launch front paxledger-etcd -f front.credentials --listen 127.0.0.1:2379 --bcrypt-cost 4 --ignore-environment
  eventually ask_front "GET ${1:-/health}" ''
}

# ask_front REQUEST BODY [TOKEN]: prints the body of the reply, and fails unless its status is 200.
ask_front() {
  local reply
  {
    printf '%s\r\n' "$1 HTTP/1.1" 'Host: 127.0.0.1:2379' 'Connection: close' "Content-Length: ${#2}" ${3:+"Authorization: $3"} '' >&3
    printf %s "$2" >&3
    read -r -d '' -t "$PATIENCE" -u 3 reply || true # The reply ends with the connection.
  } 3<>/dev/tcp/127.0.0.1/2379 || return
  echo "${reply#*$'\r\n\r\n'}"
  [[ $reply == 'HTTP/1.1 200'* ]] || fail "$1: ${reply#*$'\r\n\r\n'}"
}

# etcd METHOD JSON [TOKEN]
etcd() {
  ask_front "POST /v3/$1" "${@:2}"
}

# log_in USER PASSWORD: prints a token.
log_in() {
  [[ $(etcd auth/authenticate "{\"name\":\"$1\",\"password\":\"$2\"}") =~ \"token\":\"([^\"]+) ]] && echo "${BASH_REMATCH[1]}"
}

# etcd_as USER PASSWORD METHOD JSON
etcd_as() {
  local token
  token=$(log_in "$1" "$2") && etcd "$3" "$4" "$token"
}

# [TOKEN=…] grpc METHOD TEXT…: sends these short texts as the fields from 1 on, and fails unless the status is 0.
grpc() {
  local text message='' size=0 field=0 headers
  for text in "${@:2}"; do
    printf -v message '%s\\x%02x\\x%02x%s' "$message" $((++field * 8 + 2)) "${#text}" "$text"
    size=$((size + 2 + ${#text}))
  done
  printf -v message '\\x00\\x00\\x00\\x00\\x%02x%s' "$size" "$message"
  headers=$(printf %b "$message" | curl -sS --http2-prior-knowledge --max-time "$PATIENCE" --data-binary @- -D - -o /dev/null \
    -H 'content-type: application/grpc' ${TOKEN:+-H "token: $TOKEN"} "http://127.0.0.1:2379/etcdserverpb.$1")
  [[ $headers == *'grpc-status: 0'* ]] || fail "$1: $headers"
}

# keep_writing NAME PASSWORD: writes and publishes until stop_writer. Each line of `acknowledged` has a kind, two
# arguments and the reply.
keep_writing() {
  local i key reply before
  for ((i = 0; ; ++i)); do
    key=app/live/$((i % 5))
    reply=$(app put "$key" "$1-$i") || fail "put: $reply" || return
    echo "put $key $1-$i $reply" >>acknowledged

    key=app/shop/$((i % 3))
    reply=$(etcd_as alice "$2" kv/put "{\"key\":\"$(printf %s "$key" | base64)\",\"value\":\"$(printf %s "$1-$i" | base64)\"}") || return
    echo "etcd $key $1-$i $reply" >>acknowledged

    send_zeromq "$1-$i" || return

    before=${EPOCHREALTIME/./}
    if ((i % 2)); then
      reply=$(app publish jobs "$1-$i") || fail "publish: $reply" || return
      echo "job $1-$i $before $reply" >>acknowledged
    else
      reply=$(app publish jobs "$1-$i" --delay 1s) || fail "publish: $reply" || return
      echo "job $1-$i $((before + 1000000)) $reply" >>acknowledged
    fi

    for _ in 1 2 3; do
      [[ -e writing ]] || return 0
      sleep 0.25
    done
  done
}

start_writer() {
  touch writing && launch writer keep_writing "$@"
}

stop_writer() {
  rm writing && finish writer
}

# Each line of `worked` has a job, and the microsecond at which it ran.
start_worker() {
  # shellcheck disable=SC2016 # The job's shell expands it.
  launch worker "$CLIENTS/paxledger" work jobs --group workers -f app.credentials --timeout "${PATIENCE}s" -- \
    bash -c 'read -r job; echo "$job ${EPOCHREALTIME/./}" >>worked'
}

# kept_messages TOPIC OPTION…: prints all messages that the topic keeps, as lines of JSON.
kept_messages() {
  local topic
  topic=$(app topic "$1") && [[ $topic =~ \"messages\":([0-9]+) ]] || fail "no count of $1: $topic" || return
  ((BASH_REMATCH[1] == 0)) || app subscribe "$1" --limit "${BASH_REMATCH[1]}" "${@:2}"
}

# publish_large NAME BYTES: the message repeats the name.
publish_large() {
  yes "$1" | head -c "$2" | app publish large -
}

jobs_are_done() {
  local topic
  topic=$(app topic jobs)
  [[ $topic == *'"messages":0,"delayed":0,'* ]] || fail "jobs are left: $topic"
}

# ---- ZeroMQ

# start_zeromq TOPIC PORT OPTION…: runs a front with one entry, and waits until it listens. All fronts share the default
# folder for their journals.
start_zeromq() {
  report_ports[$1]=$(($2 + 2000))
  launch "zeromq-$1" "$CLIENTS/paxledger" zeromq -f bus.credentials "bus/$1" --bind "tcp://127.0.0.1:$2" \
    --http "127.0.0.1:${report_ports[$1]}" "${@:3}"
  eventually is_listening "$2"
}

zeromq_report() {
  curl -sS "http://127.0.0.1:${report_ports[$1]}/status"
}

# zeromq_counts TOPIC FIELD COUNT
zeromq_counts() {
  local report
  report=$(zeromq_report "$1")
  [[ $report == *"\"$2\":$3"[!0-9]* ]] || fail "the front of $1 does not count $3 $2: $report"
}

# reload_zeromq TOPIC: makes its front take over the present credentials and nodes.
reload_zeromq() {
  local report
  [[ $(zeromq_report "$1") =~ \"reloads\":([0-9]+) ]] && kill -HUP "${pids[zeromq-$1]}" || return
  eventually zeromq_counts "$1" reloads $((BASH_REMATCH[1] + 1)) && report=$(zeromq_report "$1") || return
  [[ $report == *'"reload_problem":""'* ]] || fail "the reload has failed: $report"
}

# add_entry MACHINE TOPIC PORT: gives the file of a machine an entry with a group, as its last line.
add_entry() {
  echo "zeromq: [{topic: bus/$2, bind: 'tcp://127.0.0.1:$3', group: workers}]" >>"$1/cluster.yaml"
}

remove_entry() {
  sed -i '/^zeromq: /d' "$1/cluster.yaml"
}

is_listening() {
  [[ $(ss -Hltn "sport = :$1") ]] || fail "nothing listens at port $1"
}

# start_program TOPIC TYPE PORT: runs a plain pyzmq program. Its input is a named pipe that it keeps open itself.
start_program() {
  [[ -p zeromq/$1-$2.in ]] || mkfifo "zeromq/$1-$2.in" && launch "$1-$2" run_program "$@"
}

run_program() {
  exec "${ZEROMQ_PROGRAM[@]}" "$2" "tcp://127.0.0.1:$3" <>"zeromq/$1-$2.in" >>"zeromq/$1-$2.out"
}

hex() {
  printf %s "$1" | od -An -v -tx1 | tr -d ' \n'
}

# send_zeromq LABEL: each PUSH sends the label and the frame 01, and each REQ the label and 02.
send_zeromq() {
  local label pipe
  label=$(hex "$1")
  for pipe in zeromq/*.in; do
    case $pipe in
      *-push.in) echo "$label,01" >"$pipe" ;;
      *-req.in) echo "$label,02" >"$pipe" ;;
    esac
  done
}

# zeromq_has_passed LABEL: succeeds if each program has sent or received a message with this label.
zeromq_has_passed() {
  local label output
  label=$(hex "$1")
  for output in zeromq/*.out; do
    [[ ! -e $output ]] || grep -q " $label," "$output" || fail "$output lacks the message $1" || return
  done
}

# news_has_stored LABEL: succeeds if the two newest messages of that topic are those of send_zeromq.
news_has_stored() {
  (($(kept_messages bus/news --frames | tail -n 2 | grep -cF "$1") == 2))
}

# ---- a full queue

# until_full COMMAND…: runs it with the arguments 0, 1, … until the data limit refuses it. Prints how often it has succeeded.
until_full() {
  local i reply
  for ((i = 0; i < 200; ++i)); do
    reply=$("$@" "$i") || break
  done
  [[ $reply == *'"error":"too large"'* ]] || fail "the limit was not reached: $reply" || return
  echo "$i"
}

# publish_jobs COUNT BATCH: each job is its number in 1000 digits. From a file, they share one command.
publish_jobs() {
  seq -f %01000g $(($1 * $2)) $(($1 * $2 + $1 - 1)) >jobs.txt && app publish full --lines <jobs.txt
}

put_ballast() {
  head -c 10000 /dev/zero | app put "full/ballast/$1" -
}

# run_full_job FAILING: the first jobs fail with a long error.
run_full_job() {
  local job
  read -r job
  job=$((10#$job))
  echo "$job" >>drained
  ((job >= $1)) || fail "$(printf %0300d 0)"
}

has_drained() {
  (($(wc -l <drained) >= $1))
}

# await_drained JOBS: each batch of 20 gets the whole patience.
await_drained() {
  local count
  for ((count = 20; count <= $1; count += 20)); do
    eventually has_drained "$count" || return
  done
}

# drain_full_queue JOBS FAILING OPTION…: with --idle, the worker would wait for the retries.
drain_full_queue() (
  export -f run_full_job fail
  paxledger work full --group workers --concurrency 4 "${@:3}" -f app.credentials --timeout "${PATIENCE}s" -- \
    bash -c "run_full_job $2" &
  worker=$!
  await_drained "$1"
  status=$?
  kill "$worker" && wait "$worker" && return "$status"
)

cancel_first_delayed() {
  [[ $(app topic "$1" --delayed --limit 1) =~ \"revision\":([0-9]+) ]] && app topic "$1" --cancel "${BASH_REMATCH[1]}"
}
