# Three nodes, the console and an etcd front on one machine: docker compose -f deploy/compose.yaml up --wait
# The credentials and links for the host are then in deploy/access. docs/guide/compose.md is the manual.
#
# Ports are published at 127.0.0.1 only, and each demands credentials, a certificate or a token.
# The commands compose-* are the scripts of deploy/compose, which the image includes.
name: paxledger

x-settings: &settings
  PAXLEDGER_PORT_1: ${PAXLEDGER_PORT_1:-7111}
  PAXLEDGER_PORT_2: ${PAXLEDGER_PORT_2:-7112}
  PAXLEDGER_PORT_3: ${PAXLEDGER_PORT_3:-7113}
  PAXLEDGER_PORT_CONSOLE: ${PAXLEDGER_PORT_CONSOLE:-7300}
  PAXLEDGER_PORT_ETCD: ${PAXLEDGER_PORT_ETCD:-2379}
  PAXLEDGER_PORT_LAB: ${PAXLEDGER_PORT_LAB:-8888}
  PAXLEDGER_ETCD_USER: ${PAXLEDGER_ETCD_USER:-etcd}

x-image: &image
  image: paxledger:0.7.0
  pull_policy: never
  environment: *settings

x-access: &access {type: bind, source: "${PAXLEDGER_ACCESS:-./access}", target: /volumes/access, bind: {selinux: z}}

x-health: &health {interval: 15s, timeout: 15s, start_period: 5m}

x-set-up: &set-up
  <<: *image
  user: root
  working_dir: /volumes
  entrypoint: [env]

x-server: &server
  <<: *image
  entrypoint: [sh, -euc]
  restart: unless-stopped
  stop_grace_period: 30s
  mem_limit: 2g  # allows 496 MiB of data (docs/reference/memory.md)
  ulimits: {nofile: 32768}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *server
  depends_on: {found: {condition: service_completed_successfully}}
  command:
    - |
      # Once only: a node that loses its data must not vote as if it were new.
      if rm found 2>/dev/null; then exec paxledgerd --initialise; fi
      exec paxledgerd
  healthcheck: {<<: *health, test: [CMD, compose-probe, "7301", /readyz]}

x-front: &front
  <<: *server
  depends_on: {etcd-user: {condition: service_completed_successfully}}
  # A snapshot waits in the second volume, and the fronts remember there that authentication is on.
  volumes: ["etcd:/var/lib/paxledger:ro", "etcd-state:/var/tmp"]

# Every container of the network can use these until you enable authentication. Never publish them.
x-open-front: &open-front
  <<: *front
  profiles: [etcd]
  command:
    - |
      exec paxledger etcd --credentials credentials --insecure --listen 0.0.0.0:2379 --name "$$HOSTNAME" \
        --advertise-client-urls http://etcd-1:2379,http://etcd-2:2379 --auth-record /var/tmp/etcd-auth
  healthcheck: {<<: *health, test: [CMD, compose-probe, "2379", /readyz]}

services:
  found:
    <<: *set-up
    build: {context: .., dockerfile: deploy/Containerfile}
    pull_policy: build
    network_mode: none
    command: [compose-found]
    volumes: ["data-1:/volumes/1", "data-2:/volumes/2", "data-3:/volumes/3", "keys:/volumes/keys"]

  paxledger-1:
    <<: *node
    volumes: ["data-1:/var/lib/paxledger"]
    ports: ["127.0.0.1:${PAXLEDGER_PORT_1:-7111}:7101"]
  paxledger-2:
    <<: *node
    volumes: ["data-2:/var/lib/paxledger"]
    ports: ["127.0.0.1:${PAXLEDGER_PORT_2:-7112}:7101"]
  paxledger-3:
    <<: *node
    volumes: ["data-3:/var/lib/paxledger"]
    ports: ["127.0.0.1:${PAXLEDGER_PORT_3:-7113}:7101"]

  users:
    <<: *set-up
    depends_on: [paxledger-1, paxledger-2, paxledger-3]
    mem_limit: 256m
    command: [compose-users]
    volumes: ["keys:/volumes/keys:ro", "admin:/volumes/admin", "console:/volumes/console", *access]

  console:
    <<: *server
    depends_on: {users: {condition: service_completed_successfully}}
    command:
      - |
        echo "On the host, the link with the token is in deploy/access/console.link."
        exec paxledger console --credentials credentials --publish 0.0.0.0:7300 --token-file token --allow-undo
    healthcheck: {<<: *health, test: [CMD, compose-probe, "7300", /, "403"]}
    volumes: ["console:/var/lib/paxledger"]
    ports: ["127.0.0.1:${PAXLEDGER_PORT_CONSOLE:-7300}:7300"]

  etcd-user:
    <<: *set-up
    depends_on: [paxledger-1, paxledger-2, paxledger-3]
    mem_limit: 256m
    command: [compose-etcd-user]
    volumes: ["keys:/volumes/keys:ro", "etcd:/volumes/etcd", *access]

  etcd:
    <<: *front
    command:
      - |
        exec paxledger etcd --credentials credentials --listen 0.0.0.0:2379 --listen-metrics-urls http://127.0.0.1:2381 \
          --cert-file tls/server.crt --key-file tls/server.key --trusted-ca-file tls/ca.crt --client-cert-auth \
          --advertise-client-urls "https://127.0.0.1:$$PAXLEDGER_PORT_ETCD" --auth-record /var/tmp/etcd-auth
    healthcheck: {<<: *health, test: [CMD, compose-probe, "2381", /readyz]}
    ports: ["127.0.0.1:${PAXLEDGER_PORT_ETCD:-2379}:2379"]
  etcd-1: {<<: *open-front, hostname: etcd-1}
  etcd-2: {<<: *open-front, hostname: etcd-2}

  lab:
    <<: *server
    profiles: [lab]
    image: paxledger-lab:0.7.0
    build: {context: .., dockerfile: deploy/Containerfile, target: lab}
    pull_policy: build
    depends_on: {users: {condition: service_completed_successfully}}
    init: true  # collects the nodes that notebooks leave behind
    mem_limit: 4g
    command:
      - |
        export JUPYTER_TOKEN="$$(cat /etc/paxledger/lab.token)"
        : "$${JUPYTER_TOKEN:?is empty, which would let everybody in}"
        exec paxledger notebooks course --no-browser --port 8888 -- --ip 0.0.0.0
    healthcheck: {<<: *health, test: [CMD, compose-probe, "8888", /api]}
    volumes: ["lab:/var/lib/paxledger", "admin:/etc/paxledger:ro", /tmp, /var/tmp]
    ports: ["127.0.0.1:${PAXLEDGER_PORT_LAB:-8888}:8888"]

volumes: {data-1: {}, data-2: {}, data-3: {}, keys: {}, admin: {}, console: {}, etcd: {}, etcd-state: {}, lab: {}}
