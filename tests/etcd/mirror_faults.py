"""Three members of etcd under random writes, a mirror behind links, and the faults of all."""

import contextlib
import random
import select
import shutil
import socket
import socketserver
import threading

from cluster import COMMAND
from etcd_front import EtcdError
from etcd_stores import EtcdStore
from fronts.test_etcd_tls import Authority
from mirrors import ALL_KEYS
from outside import background, run
from ports import PortBlock
from waiting import wait_until


class SecureEtcd(EtcdStore):
    """Each member has a further port, with TLS, which demands a client certificate."""

    def __init__(self, programs, folder, size, *flags):
        self.programs, self.folder = programs, folder
        self.renew_certificates()
        flags += ("--cert-file", folder / "server.crt", "--key-file", folder / "server.key")
        flags += ("--trusted-ca-file", folder / "ca.crt", "--client-cert-auth")
        super().__init__(programs / "etcd", folder, size, *flags)
        self.tls_ports = [self._ports.take() for _ in self.servers]
        self.tls_urls = ",".join(f"https://127.0.0.1:{port}" for port in self.tls_ports)
        for member, url in zip(self.servers, self.tls_urls.split(","), strict=True):
            member.arguments[member.arguments.index("--listen-client-urls") + 1] += f",{url}"
        self.options = [f"--etcd-cacert={folder}/ca.crt", f"--etcd-cert={folder}/client.crt"]
        self.options.append(f"--etcd-key={folder}/client.key")

    def renew_certificates(self):
        authority = Authority(self.folder, "ca")
        authority.issue("server")
        authority.issue("client")

    def call(self, method, **request):
        """Tries all members until one answers. A write may thus take effect twice."""

        def ask_each():
            for member in self.servers:
                with contextlib.suppress(OSError, EtcdError):
                    return member.call(method, **request)
            return None

        return wait_until(f"etcd answers {method}", ask_each, 60)

    def put(self, key, value, **more):
        return self.call("kv/put", key=key, value=value, **more)["header"]["revision"]

    def revision(self):
        return self.call("kv/range", key=b"\0")["header"]["revision"]

    def kill_all(self):
        for member in self.servers:
            member.kill()

    def save(self):
        snapshot = self.folder / "snapshot.db"
        endpoint = f"--endpoints={self.servers[0].url}"
        run(self.programs / "etcdctl", endpoint, "snapshot", "save", snapshot)
        return snapshot

    def restore(self, snapshot, *flags):
        """Without flags, etcd keeps its cluster id and gives out revisions again."""
        self.kill_all()
        members = ",".join(map("=".join, self.peers.items()))
        for name, peer in self.peers.items():
            shutil.rmtree(self.folder / name)
            own = [f"--name={name}", f"--data-dir={self.folder / name}"]
            own += [f"--initial-advertise-peer-urls={peer}", f"--initial-cluster={members}"]
            run(self.programs / "etcdutl", "snapshot", "restore", snapshot, *own, *flags)
        self.__enter__()


class Link(socketserver.ThreadingTCPServer):
    """Forwards one loopback port to another."""

    allow_reuse_address = True

    def __init__(self, port, target):
        super().__init__(("127.0.0.1", port), None)
        self.url, self.target = f"https://127.0.0.1:{port}", target
        self.is_cut = False
        self.silences = 0  # When it rises, the open connections swallow everything.
        threading.Thread(target=self.serve_forever).start()

    def finish_request(self, near, _address):
        silences = self.silences
        target = ("127.0.0.1", self.target)
        with contextlib.suppress(OSError), socket.create_connection(target, timeout=30) as far:
            near.settimeout(30)
            while not self.is_cut:
                for source in select.select([near, far], [], [], 0.1)[0]:
                    data = source.recv(65536)
                    if not data:
                        return
                    if silences == self.silences:
                        (far if source is near else near).sendall(data)

    def close(self):
        self.is_cut = True
        self.shutdown()
        self.server_close()


class Faults(contextlib.ExitStack):
    """Each method in KINDS causes a fault while the writes go on, and ends it."""

    COMMON = "kill_member pause_member lose_majority cut_links silence_links kill_follower "
    COMMON += "pause_follower kill_node second_follower compact_in_outage defragment add_user"
    RARE = "renew_certificates delete_many_keys write_large_revision kill_within_gap"
    KINDS = (*COMMON.split(), *RARE.split())
    # Only these may make a client of etcd fail.
    OF_ETCD = ("kill_member", "pause_member", "lose_majority", "defragment", "renew_certificates")

    def __init__(self, etcd, mirror, seed):
        super().__init__()
        self.etcd, self.mirror, self.random = etcd, mirror, random.Random(seed)
        ports = self.enter_context(contextlib.closing(PortBlock()))
        self.links = [Link(ports.take(), port) for port in etcd.tls_ports]
        for link in self.links:
            self.callback(link.close)
        self.events = []  # These come from etcd's own watch.
        self.compactions = 0
        self.healthy = list(etcd.servers)
        # etcd turns 100,000 events, or 9 MB of values, into JSON slowly.
        for member in etcd.servers:
            member.call_timeout = 120
        self.writes = 0
        self.stopping = threading.Event()
        self.writer = threading.Thread(target=self.write, args=[random.Random(-seed)])
        self.writer.start()
        self.callback(self.stop_writing)

    def stop_writing(self):
        self.stopping.set()
        self.writer.join()

    def write(self, draw):
        while not self.stopping.wait(0.005):
            member = draw.choice(self.healthy)
            keys = [b"k/%03d" % number for number in draw.sample(range(300), 4)]
            puts = [{"key": key, "value": draw.randbytes(draw.choice([0, 9, 900]))} for key in keys]
            deletion = {"key": keys[0]}
            with contextlib.suppress(OSError, EtcdError):
                if draw.random() < 0.05:
                    puts[1]["lease"] = member.call("lease/grant", TTL=2)["ID"]
                if draw.random() < 0.02:
                    member.call("kv/deleterange", key=min(keys), range_end=max(keys))
                steps = [{"request_put": put} for put in puts[1:]]
                steps.append({"request_delete_range": deletion})
                member.call("kv/txn", success=draw.sample(steps, draw.randint(1, 4)))
                self.writes += 1

    def let_write(self):
        goal = self.writes + self.random.randint(3, 60)
        wait_until("etcd takes writes", lambda: self.writes >= goal, 60)

    def record(self):
        """Reads the events up to the present, and returns the last revision."""
        last = self.etcd.put(b"recorded", b"")
        first = self.events[-1]["kv"]["mod_revision"] + 1 if self.events else 2
        with self.etcd.leader().watch(**ALL_KEYS, start_revision=first) as answers:
            while not self.events or self.events[-1]["kv"]["mod_revision"] < last:
                self.events += next(answers).get("events", [])
        return self.events[-1]["kv"]["mod_revision"]

    def compact(self):
        self.compactions += 1
        self.etcd.call("kv/compaction", revision=self.record())

    def fill(self, prefix, count, value=b""):
        for first in range(0, count, 2000):
            keys = [b"%s%06d" % (prefix, n) for n in range(first, min(first + 2000, count))]
            puts = [{"request_put": {"key": key, "value": value}} for key in keys]
            self.etcd.call("kv/txn", success=puts)

    def delete(self, prefix):
        self.etcd.call("kv/deleterange", key=prefix, range_end=prefix + b"\xff")

    @contextlib.contextmanager
    def one_member(self):
        member = self.random.choice(self.etcd.servers)
        self.healthy = [each for each in self.etcd.servers if each is not member]
        yield member
        member.wait_healthy()
        self.healthy = list(self.etcd.servers)

    def expect_following(self):
        self.let_write()
        self.mirror.wait_for(self.healthy[0].call("kv/range", key=b"k")["header"]["revision"])

    @contextlib.contextmanager
    def without_links(self):
        for link in self.links:
            link.is_cut = True
        wait_until("status names the outage", lambda: self.mirror.status()["problem"], 60)
        self.let_write()
        yield
        for link in self.links:
            link.is_cut = False

    def kill_member(self):
        with self.one_member() as member:
            member.kill()
            self.expect_following()
            member.start()

    def pause_member(self):
        with self.one_member() as member:
            self.let_write()
            member.pause()
            self.expect_following()
            member.resume()

    def lose_majority(self):
        lost = self.random.sample(self.etcd.servers, 2)
        for member in lost:
            member.kill()
        wait_until("status names the outage", lambda: self.mirror.status()["problem"], 60)
        for member in lost:
            member.start(wait=False)
        for member in lost:
            member.wait_healthy()

    def cut_links(self):
        with self.without_links():
            self.let_write()

    def silence_links(self):
        for link in self.links:
            link.silences += 1
        self.let_write()

    def kill_follower(self):
        self.mirror.follower.kill()
        self.let_write()
        self.mirror.start()

    def pause_follower(self):
        self.mirror.follower.pause()
        self.let_write()
        self.mirror.follower.resume()

    def kill_node(self):
        self.mirror.node.kill()
        self.let_write()
        self.mirror.start()

    def second_follower(self):
        """It takes over from the paused one, which then wakes up with old changes."""
        options = ["-f", self.add_user(), "--from", self.etcd.tls_urls, *self.etcd.options]
        with background(COMMAND, "mirror", "run", *options) as second:
            self.mirror.follower.pause()
            self.expect_following()
            self.mirror.follower.resume()
            self.let_write()
            second.process.terminate()
            assert second.process.wait(30) == 0

    def compact_in_outage(self):
        with self.without_links():
            self.compact()

    def kill_within_gap(self):
        self.mirror.follower.kill()
        self.fill(b"gap/", 30_000, bytes(200))
        self.compact()
        gaps = len(self.mirror.status()["gaps"])
        self.mirror.start()
        wait_until("a gap opens", lambda: len(self.mirror.status()["gaps"]) > gaps, 120, 0.002)
        self.mirror.follower.kill()
        self.delete(b"gap/")
        self.mirror.start()

    def defragment(self):
        self.random.choice(self.etcd.servers).call("maintenance/defragment")

    def add_user(self):
        file = self.mirror.folder / f"user-{self.random.getrandbits(32)}"
        file.touch(0o600)
        file.write_text(self.mirror.run("user", "add", file.name, "--role", "admin"))
        return file

    def renew_certificates(self):
        self.etcd.kill_all()
        self.etcd.renew_certificates()
        self.etcd.__enter__()

    def delete_many_keys(self):
        self.fill(b"many/", 100_000)
        self.delete(b"many/")

    def write_large_revision(self):
        self.fill(b"large/", 9, self.random.randbytes(1_000_000))
        self.delete(b"large/")
