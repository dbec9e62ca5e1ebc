# Five nodes on this machine, for `make up`. docs/reference/configuration.md lists every key.
cluster: demo
data_dir: data            # counts from the folder of this file
history: keep             # every change stays on disk; a limit such as 30d or 100GB frees space

nodes:
  - {id: 1, peer: "tcp://127.0.0.1:7201", client: "tcp://127.0.0.1:7101", http: "127.0.0.1:7301"}
  - {id: 2, peer: "tcp://127.0.0.1:7202", client: "tcp://127.0.0.1:7102", http: "127.0.0.1:7302"}
  - {id: 3, peer: "tcp://127.0.0.1:7203", client: "tcp://127.0.0.1:7103", http: "127.0.0.1:7303"}
  - {id: 4, peer: "tcp://127.0.0.1:7204", client: "tcp://127.0.0.1:7104", http: "127.0.0.1:7304"}
  - {id: 5, peer: "tcp://127.0.0.1:7205", client: "tcp://127.0.0.1:7105", http: "127.0.0.1:7305"}

timing: {heartbeat: 50ms, election_timeout: 400ms, resend: 150ms}

ledger: {work_bits: 0}    # no proof of work; docs/spec/chain-format.md says why none is needed

fault_injection: true     # allows `paxledger fault …`; leave it out where data matters
