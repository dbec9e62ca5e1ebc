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
            extensions: [scripts/internal/docs_hooks.py:Examples]
            docstring_style: google
            filters: public
            heading_level: 2
            inherited_members: true
            members_order: source
            merge_init_into_class: true
            separate_signature: true
            show_root_heading: false
            show_root_toc_entry: false
            show_signature_annotations: true
            show_source: false
            show_submodules: false
hooks: [scripts/internal/docs_hooks.py]
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - sane_lists
  - toc: {permalink: true}
validation:
  anchors: warn
