# A tag such as v0.4.0 makes a draft release with the wheels, the Debian packages and the image.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  wheels:
    runs-on: ubuntu-24.04
    container: python:${{ matrix.python }}-bookworm  # Debian 12 has the oldest supported glibc.
    strategy:
      matrix:
        python: ["3.10", "3.11", "3.12", "3.13"]
    steps:
      - uses: actions/checkout@v5
      - run: scripts/install-deps build etcd python
      - run: scripts/build programs all
      - run: scripts/wheel ${{ matrix.python }}
      - uses: actions/upload-artifact@v4
        with:
          name: wheel-${{ matrix.python }}
          path: dist/*.whl

  packages:
    runs-on: ubuntu-24.04
    container: ${{ matrix.image }}
    strategy:
      matrix:
        include:
          - {image: "debian:12", system: debian12}
          - {image: "debian:13", system: debian13}
          - {image: "ubuntu:24.04", system: ubuntu24.04}
    steps:
      - uses: actions/checkout@v5
      - run: scripts/package
      - name: Put the system into the name
        run: for file in dist/*.deb; do mv "$file" "${file%.deb}.${{ matrix.system }}.deb"; done
      - uses: actions/upload-artifact@v4
        with:
          name: package-${{ matrix.system }}
          path: dist/*.deb

  image:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - run: docker build --tag "paxledger:${GITHUB_REF_NAME#v}" --file deploy/Containerfile .
      - run: docker save --output paxledger-image.tar paxledger && gzip paxledger-image.tar
      - uses: actions/upload-artifact@v4
        with:
          name: image
          path: paxledger-image.tar.gz

  draft:
    needs: [wheels, packages, image]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          merge-multiple: true
      - name: Check that the tag names the version that was built
        run: ls "paxledger-${GITHUB_REF_NAME#v}"-*.whl
      - run: sha256sum paxledger* >SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." paxledger* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
