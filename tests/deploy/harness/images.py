"""The images of deploy/Containerfile, built outside of the guest by Buildah, as Podman does."""

from __future__ import annotations

import shlex
import shutil
from pathlib import Path

from harness.network import Network
from harness.paths import DEB, GUEST, ROOT, VERSION, wheel

BASE = "debian:bookworm-slim"
IMAGE = f"paxledger:{VERSION}"
PAUSE = "pause:local"
EMPTY_FOLDERS = (
    "bindings cmake cpp deploy/access docs examples python scripts tests/planted".split()
)
FILES = (
    ".dockerignore CMakeLists.txt CMakePresets.json LICENSE README.md pyproject.toml "
    "tests/requirements-lab.txt"
).split()
BUILDAH = 'buildah --root "$HOME/images" --runroot "$HOME/images-run" --storage-driver vfs'


def make_context(folder: Path) -> Path:
    """Make a clone whose scripts copy the finished packages, and compile nothing."""
    shutil.rmtree(folder, ignore_errors=True)
    shutil.copytree(ROOT / "deploy", folder / "deploy", ignore=shutil.ignore_patterns("access"))
    for name in EMPTY_FOLDERS:
        (folder / name).mkdir(parents=True)
    for name in FILES:
        shutil.copy(ROOT / name, folder / name)
    for script, package in (("package", DEB), ("wheel", wheel())):
        shutil.copy(package, folder / "cpp")
        file = folder / "scripts" / script
        file.write_text(f"#!/bin/sh\nmkdir -p dist && cp cpp/*{package.suffix} dist\n")
        file.chmod(0o755)
    return folder


def build_image(network: Network, name: str = IMAGE, options: str = "") -> Path:
    """Return an archive for `docker load` or `ctr images import`."""
    make_context(network.folder / "context")
    return _build(network, name, f"{options} --file context/deploy/Containerfile context")


def build_pause_image(network: Network) -> Path:
    """Return an archive with the image that holds the namespaces of a pod."""
    folder = network.folder / "pause"
    folder.mkdir(exist_ok=True)
    files = ("/bin/sleep", "/lib/x86_64-linux-gnu/libc.so.6", "/lib64/ld-linux-x86-64.so.2")
    lines = ["FROM scratch", 'ENTRYPOINT ["/bin/sleep", "infinity"]']
    for file in map(Path, files):
        shutil.copy(file, folder)
        lines.append(f"COPY {file.name} {file}")
    (folder / "Containerfile").write_text("\n".join(lines))
    return _build(network, PAUSE, "pause")


def base_image(network: Network) -> Path:
    """Return an archive with the image that the Containerfile starts from."""
    _add_base(network)
    return _save(network, BASE)


def _add_base(network: Network) -> None:
    if not (network.folder / "images").exists():
        network.run(f"{BUILDAH} from --name base scratch")
        network.run(f"{BUILDAH} add base {shlex.quote(str(GUEST / 'base.tar'))}")
        network.run(f"{BUILDAH} commit --quiet --rm base {BASE}")


def _build(network: Network, name: str, arguments: str) -> Path:
    _add_base(network)
    build = f"{BUILDAH} build --isolation chroot --pull-never --format docker"
    network.run(f"{build} --tag {name} {arguments}", timeout=900)
    return _save(network, name)


def _save(network: Network, name: str) -> Path:
    archive = network.folder / f"{name.partition(':')[0]}.tar"
    archive.unlink(missing_ok=True)
    network.run(f"{BUILDAH} push --quiet {name} docker-archive:{archive.name}:{name}")
    return archive
