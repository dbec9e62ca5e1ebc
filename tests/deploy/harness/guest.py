"""A Debian 12 with systemd, Docker and a kubelet, which qemu emulates."""

from __future__ import annotations

import compileall
import contextlib
import os
import shlex
import signal
import subprocess
import zipfile
from collections.abc import Iterator
from pathlib import Path

import msgpack

from harness.network import Network
from harness.paths import GUEST, wheel
from harness.shell import Shell
from waiting import wait_until

KERNEL_OPTIONS = (
    "root=/dev/vda rw console=ttyS0 quiet net.ifnames=0 no_timer_check tsc=reliable "
    # These only make the emulation faster.
    "selinux=0 apparmor=0 audit=0 mitigations=off norandmaps init_on_alloc=0"
)
QEMU = (
    "qemu-system-x86_64 -accel tcg,tb-size=1024 -cpu qemu64 -smp 1 -m 9216 -nodefaults "
    "-display none -serial stdio -device virtio-rng-pci "
    f"-kernel guest/root/boot/vmlinuz-* -initrd guest/root/boot/small -append '{KERNEL_OPTIONS}' "
    "-drive file=disk.qcow2,if=virtio,cache=unsafe "
    "-netdev tap,id=net,ifname=tap0,script=no,downscript=no "
    "-device virtio-net-pci,netdev=net,romfile="
)
SSH_CONFIG = """\
HostName 10.0.0.1
User root
IdentityFile guest/key
IdentitiesOnly yes
StrictHostKeyChecking no
UserKnownHostsFile /dev/null
LogLevel error
BatchMode yes
ConnectTimeout 20
KexAlgorithms curve25519-sha256
ControlMaster auto
ControlPath control
ControlPersist 300
"""
# A context switch is very costly in the emulator. With fewer, a busy guest is much faster.
FEWER_CONTEXT_SWITCHES = """\
cd /sys/kernel/debug/sched
echo NO_WAKEUP_PREEMPTION >features
echo 20000000 >min_granularity_ns
echo 100000000 >latency_ns
for task in /proc/[0-9]*/task/*; do
  echo 10000000 >/proc/${task##*/}/timerslack_ns || true
done 2>/dev/null"""
BOOT_ID = "/proc/sys/kernel/random/boot_id"


class Guest(Shell):
    """The machine m1 at 10.0.0.1. Commands run as root."""

    prompt = "m1"
    folder = Path("/root")

    def __init__(self, network: Network) -> None:
        self.network = network

    def wrap(self, command: list[str]) -> list[str]:
        ssh = ["ssh", "-F", "ssh", "guest", shlex.join(command)]
        return self.network.wrap(["env", "-C", str(self.network.folder), *ssh])

    def create(self) -> None:
        """Boot from a fresh disk, in a fresh network."""
        self.network.create()
        (self.network.folder / "guest").symlink_to(GUEST)
        (self.network.folder / "ssh").write_text(SSH_CONFIG)
        self.network.run("qemu-img create -q -f qcow2 -F raw -b guest/root.ext4 disk.qcow2")
        self._boot()

    def cut_power(self) -> None:
        """Lose all that has not reached the disk, and boot again."""
        self.network.end("qemu", signal.SIGKILL)
        self._disconnect()
        wait_until("the disk is free", lambda: self.network.run("qemu-img info disk.qcow2"))
        self._boot()

    def reboot(self) -> None:
        before = self.run(f"cat {BOOT_ID}").strip()
        self.attempt("systemctl start --no-block reboot.target")
        self._disconnect()
        ask = f"timeout 40 ssh -F ssh -S none guest grep -v {before} {BOOT_ID}"
        self.network.until(ask, timeout=400)
        self.run(FEWER_CONTEXT_SWITCHES)

    def write(self, path: str, content: str | bytes, mode: int = 0o644) -> None:
        self.run(f"install -D -m {mode:o} /dev/stdin {shlex.quote(path)}", stdin=content)

    def read(self, path: str) -> bytes:
        return subprocess.check_output(self.wrap(["cat", path]), timeout=300)

    def copy(self, source: Path, path: str) -> None:
        """Copy a file, or the content of a folder, to that path of the guest."""
        target = shlex.quote(path)
        if source.is_dir():
            packed = self.network.folder / "copied.tar"
            subprocess.run(["tar", "-cf", packed, "-C", source, "."], check=True)
            url = self.network.offer(packed)
            self.run(f"mkdir -p {target}; curl -fsS {url} | tar -x --no-same-owner -C {target}")
        else:
            url, mode = self.network.offer(source), source.stat().st_mode & 0o777
            self.run(f"curl -fsS {url} --create-dirs -o {target}; chmod {mode:o} {target}")

    def unpack_programs(self) -> None:
        """Put the command line on the PATH, without the services of the Debian package."""
        self.copy(self.network.programs, "/usr/local/bin")

    def install_python_package(self) -> str:
        """Let `python3` import paxledger. Return the folder, which a container can mount."""
        unpacked, target = self.network.folder / "wheel", "/usr/local/lib/python3.11/dist-packages"
        with zipfile.ZipFile(wheel()) as archive:
            archive.extractall(unpacked)
        compileall.compile_dir(unpacked, quiet=1)  # The guest would take a minute for that.
        self.copy(unpacked, target)
        self.copy(Path(msgpack.__file__).parent, f"{target}/msgpack")
        return target

    def _boot(self) -> None:
        self.network.spawn("qemu", QEMU)
        self.until("true", timeout=400)
        self.run(FEWER_CONTEXT_SWITCHES)

    def _disconnect(self) -> None:
        self.network.attempt("ssh -F ssh -O exit guest")


@contextlib.contextmanager
def booted() -> Iterator[Guest]:
    """A fresh guest, or with `scripts/test-deploy --keep` the one that the last run has left."""
    guest, keep = Guest(Network()), "PAXLEDGER_KEEP_GUEST" in os.environ
    try:
        if keep and guest.network.is_running("qemu"):
            guest.network.send("qemu", signal.SIGCONT)
        else:
            guest.create()
        yield guest
    finally:
        if not keep:
            guest.network.remove()
