# The site that `make docs` builds from docs/ and from the docstrings of the Python package.
site_name: Paxledger
site_dir: build/docs
strict: true
use_directory_urls: false  # so that the pages also work when opened as files
theme:
  name: material
  font: false  # no request leaves the reader's browser
  features: [navigation.tabs, navigation.indexes, navigation.top, content.code.copy]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [python]
          options:
            extensions: [scripts/internal/docs_hooks.py:Docstrings]
            docstring_style: google
            filters: public
            heading_level: 2
            inherited_members: true
            members_order: [__all__, source]
            merge_init_into_class: true
            separate_signature: true
            show_root_heading: false
            show_root_toc_entry: false
            show_signature_annotations: true
            show_source: false
            show_submodules: false
hooks: [scripts/internal/docs_hooks.py]
extra:
  polyfills: [search/worker-for-files.js]  # the hooks write it
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - sane_lists
  - toc: {permalink: true}
validation:
  anchors: warn
  omitted_files: warn
nav:
  - Manual:
      - README.md
      - Start:
          - guide/install.md
          - guide/tutorial.md
          - guide/queues.md
          - guide/zeromq.md
          - guide/python.md
          - guide/experiments.md
      - Program:
          - guide/concepts.md
          - guide/coming-from.md
          - guide/transactions.md
          - guide/coordination.md
          - guide/history.md
          - guide/tamper-evidence.md
          - guide/celery.md
          - guide/cpp.md
          - guide/command-line.md
          - guide/console.md
          - guide/tracing.md
          - guide/testing.md
      - Operate:
          - guide/cluster-file.md
          - guide/zeromq-operation.md
          - guide/machines.md
          - guide/compose.md
          - guide/kubernetes.md
          - guide/backup.md
          - guide/security.md
          - guide/upgrade.md
          - guide/troubleshooting.md
      - Reference:
          - guarantees.md
          - Python API:
              - python/client.md
              - python/experiments.md
              - python/simulation.md
          - Messages:
              - reference/delivery.md
              - reference/subscribers.md
              - reference/zeromq.md
              - reference/zeromq-readers.md
              - reference/celery.md
          - Keys and clients:
              - reference/clients.md
              - reference/commands.md
              - reference/history.md
              - reference/readable-values.md
              - reference/import.md
          - Experiments:
              - reference/result-format.md
              - reference/checks.md
          - Operation:
              - reference/configuration.md
              - reference/memory.md
              - reference/http.md
              - reference/backup.md
              - reference/recovery.md
              - reference/security.md
      - Releases and figures:
          - changelog.md
          - old-releases.md
          - tested.md
          - benchmarks.md
  - etcd and Kubernetes:
      - guide/mirror.md
      - guide/kubernetes-undo.md
      - guide/etcd.md
      - Reference:
          - reference/mirror-guarantees.md
          - reference/mirror.md
          - reference/kubernetes-undo.md
          - reference/etcd.md
  - For developers:
      - internals/architecture.md
      - internals/performance.md
      - internals/upkeep.md
      - contributing.md
      - benchmark-methods.md
      - Tests:
          - internals/simulation.md
          - internals/exploration.md
          - internals/planted-bugs.md
          - internals/drill.md
          - internals/fuzzing.md
      - Specifications:
          - spec/client-protocol.md
          - spec/peer-protocol.md
          - spec/console.md
          - spec/recipes.md
          - reference/topics.md
          - spec/chain-format.md
          - spec/proof-format.md
          - spec/export-format.md
          - spec/log-format.md
          - spec/history-format.md
          - spec/simulator.md
      - Decisions:
          - decisions/README.md
          - decisions/consensus.md
          - decisions/state.md
          - decisions/disk.md
          - decisions/network.md
          - decisions/clients.md
          - decisions/bus.md
          - decisions/etcd.md
          - decisions/old-releases.md
          - decisions/code.md
