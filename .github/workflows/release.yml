# A tag such as v0.4.0 makes a draft release with the wheels, the Debian packages and the image.
# Each must first run a cluster, in a container without the tools that built it.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  wheels:
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    container: python:${{ matrix.python }}-bookworm  # Debian 12 has the oldest supported glibc.
    strategy:
      matrix:
        arch: [amd64, arm64]
        python: ["3.10", "3.11", "3.12", "3.13"]
    steps:
      - uses: actions/checkout@v5
      - run: scripts/install-deps build etcd python
      - run: scripts/build programs all
      - run: scripts/wheel ${{ matrix.python }}
      - uses: actions/upload-artifact@v4
        with:
          name: wheel-${{ matrix.python }}-${{ matrix.arch }}
          path: dist/*.whl

  packages:
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    container: ${{ matrix.image }}
    strategy:
      matrix:
        arch: [amd64, arm64]
        system: [debian12, debian13, ubuntu24.04]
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
          name: package-${{ matrix.system }}-${{ matrix.arch }}
          path: dist/*.deb

  image:
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    strategy:
      matrix:
        include:
          - {arch: amd64, file: paxledger-image.tar}
          - {arch: arm64, file: paxledger-image-arm64.tar}
    steps:
      - uses: actions/checkout@v5
      - run: docker build --tag "paxledger:${GITHUB_REF_NAME#v}" --file deploy/Containerfile .
      - name: Start a cluster
        working-directory: deploy
        run: |
          docker compose up --no-build --wait
          docker compose exec -T paxledger-1 paxledger put alice 555-0100
          docker compose exec -T paxledger-2 paxledger get alice | grep 555-0100
          curl --fail --silent --show-error --output /dev/null "$(cat access/console.link)"
          docker compose down --volumes
      - run: docker save --output ${{ matrix.file }} paxledger && gzip ${{ matrix.file }}
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.arch }}
          path: ${{ matrix.file }}.gz

  start-wheels:
    needs: wheels
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    container: {image: "python:${{ matrix.python }}-slim-bookworm", options: --init}
    strategy:
      matrix:
        arch: [amd64, arm64]
        python: ["3.10", "3.11", "3.12", "3.13"]
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: wheel-${{ matrix.python }}-${{ matrix.arch }}
      - run: pip install ./*.whl
      - name: Start a cluster
        run: |
          paxledger up --nodes 3
          paxledger put alice 555-0100
          python -c 'import paxledger; print(paxledger.Client("cluster.yaml").get("alice"))' | grep 555-0100
          paxledger down

  start-packages:
    needs: packages
    runs-on: ${{ matrix.arch == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    container: {image: "${{ matrix.image }}", options: --init}
    strategy:
      matrix:
        arch: [amd64, arm64]
        system: [debian12, debian13, ubuntu24.04]
        include:
          - {image: "debian:12", system: debian12}
          - {image: "debian:13", system: debian13}
          - {image: "ubuntu:24.04", system: ubuntu24.04}
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: package-${{ matrix.system }}-${{ matrix.arch }}
      - run: apt-get update && apt-get install --yes ./*.deb
      - name: Start a cluster
        run: |
          paxledger up --nodes 3
          paxledger put alice 555-0100
          paxledger get alice | grep 555-0100
          paxledger down

  draft:
    needs: [start-wheels, start-packages, image]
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
