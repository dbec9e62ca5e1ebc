# Three nodes on one machine, which find each other by name: docker compose -f deploy/compose.yaml up --wait
# `--profile etcd` adds two etcd fronts, which every container of the network can use until you enable authentication.
name: paxledger

x-node: &node
  image: paxledger:0.5.0
  pull_policy: never
  depends_on: {found: {condition: service_completed_successfully}}
  entrypoint: [sh, -euc]
  command:
    - |
      # Once only: a node that loses its data must not vote as if it were new.
      if rm found 2>/dev/null; then exec paxledgerd --initialise; fi
      exec paxledgerd
  healthcheck: {test: [CMD, paxledger, member, list], interval: 5s, timeout: 10s, start_period: 1h}
  restart: unless-stopped
  stop_grace_period: 30s
  mem_limit: 2g  # allows 496 MiB of data (docs/guide/memory.md)
  ulimits: {nofile: 32768}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-front: &front
  <<: *node
  profiles: [etcd]
  depends_on: {etcd-user: {condition: service_completed_successfully}}
  command:
    - |
      exec paxledger etcd --credentials credentials --insecure --listen 0.0.0.0:2379 --name "$$HOSTNAME" \
        --advertise-client-urls http://etcd-1:2379,http://etcd-2:2379
  healthcheck:
    test: [CMD, bash, -c, 'exec 3<>/dev/tcp/127.0.0.1/2379; printf "GET /readyz HTTP/1.0\r\n\r\n" >&3; grep -q " 200 " <&3']
    interval: 5s
    timeout: 10s
  volumes: ["etcd:/var/lib/paxledger:ro", /var/tmp]  # a snapshot waits in the second

services:
  # Makes the keys and cluster.yaml, unless a node has data.
  found:
    image: paxledger:0.5.0
    build: {context: .., dockerfile: deploy/Containerfile}
    user: root
    network_mode: none
    working_dir: /nodes
    volumes: ["data-1:/nodes/1", "data-2:/nodes/2", "data-3:/nodes/3"]
    entrypoint: [sh, -euc]
    command:
      - |
        for data in */data/node-*/; do [ ! -e "$$data" ] || exit 0; done
        printf 'cluster: paxledger\nnodes:\n' >1/cluster.yaml
        for node in 1 2 3; do
          host=paxledger-$$node
          key=$$(paxledger keygen "$$node/data/node-$$node.key")
          echo "  - {id: $$node, peer: $$host:7201, client: $$host:7101, http: 127.0.0.1:7301, key: \"$$key\"}" >>1/cluster.yaml
        done
        cp 1/cluster.yaml 2
        cp 1/cluster.yaml 3
        touch 1/found 2/found 3/found
        chown --recursive paxledger: 1 2 3
        sync --file-system 1 2 3
  paxledger-1: {<<: *node, volumes: ["data-1:/var/lib/paxledger"]}
  paxledger-2: {<<: *node, volumes: ["data-2:/var/lib/paxledger"]}
  paxledger-3: {<<: *node, volumes: ["data-3:/var/lib/paxledger"]}
  # Adds the user of the fronts, once.
  etcd-user:
    image: paxledger:0.5.0
    pull_policy: never
    profiles: [etcd]
    depends_on: {paxledger-1: {condition: service_healthy}}
    mem_limit: 256m
    volumes: ["etcd:/var/lib/paxledger", "data-1:/node"]
    entrypoint: [sh, -euc]
    # It tries the volume first, because the secret of a user is printed only once.
    command:
      - |-
        if [ ! -s credentials ]; then
          head -c 16384 /dev/zero >credentials.new
          paxledger user add etcd --role write -f /node/cluster.yaml --timeout 30s >credentials.new
          mv credentials.new credentials
        fi
  etcd-1: {<<: *front, hostname: etcd-1}
  etcd-2: {<<: *front, hostname: etcd-2}

volumes: {data-1: {}, data-2: {}, data-3: {}, etcd: {}}
