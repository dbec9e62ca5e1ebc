"""docs/guide/compose.md under Docker, with the guest as the user's machine."""

import json
import re
import shlex
import subprocess
from pathlib import Path

import pytest

from harness.guide import Guide
from harness.images import BASE, IMAGE, base_image, build_image, make_context
from harness.paths import ROOT, VERSION

CLONE = "/root/paxledger"
DEPLOY = f"{CLONE}/deploy"
OWNER = 1000
GUIDE = Guide("compose.md")
ADMIN = "paxledger --credentials access/admin.credentials --timeout 60s"
STATUS_CODE = "curl -sS -o /dev/null -w '%{http_code}'"


@pytest.fixture(scope="module")
def host(guest):
    """Runs a script in the folder deploy of a clone."""
    clone = make_context(guest.network.folder / "clone")
    for file in (clone / "deploy/compose.yaml", *clone.glob("deploy/compose/*")):
        file.write_text(slowed(file.read_text()))
    guest.copy(clone, CLONE)
    guest.run(f"chown {OWNER} {DEPLOY}/access; systemctl start docker")
    if not guest.run(f"docker images --quiet {BASE}"):
        load(guest, base_image(guest.network))
        guest.unpack_programs()
        guest.install_python_package()

    def run(script, **options):
        try:
            return guest.run(script, cwd=DEPLOY, timeout=900, **options)
        except AssertionError:
            guest.attempt("docker compose --profile '*' logs --tail 4", cwd=DEPLOY)
            raise

    return run


def slowed(text):
    """Makes heartbeats and health checks rare, because they would fill the emulated core."""
    timing = "timing: {heartbeat: 1s, election_timeout: 6s, resend: 3s}"
    text = text.replace(r"\nnodes:", rf"\n{timing}\nnodes:")
    return re.sub(r"interval: \d+s, timeout: \d+s", "interval: 45s, timeout: 90s", text)


def load(guest, archive):
    guest.run(f"curl -fsS {guest.network.offer(archive)} | docker load --quiet", timeout=1500)


def follow(host, *commands):
    """Runs commands of the guide, without the build that would find nothing to do."""
    for command in commands:
        host(re.sub(r" (up|run) ", r" \1 --pull never ", command))


def section(heading):
    return Guide("compose.md", heading).commands()


def configuration(host, node=1):
    return host(f"cat /var/lib/docker/volumes/paxledger_data-{node}/_data/cluster.yaml")


def test_one_command_starts_a_cluster_with_a_name_of_its_own(host):
    host(f"cd ..; {GUIDE.command('-f deploy/compose.yaml')}")
    assert re.match(r"cluster: paxledger-[0-9a-f]{8}\n", configuration(host))
    assert set(host("stat -c %u:%a access/*").split()) == {f"{OWNER}:600"}


def test_the_host_connects_with_the_command_line_python_and_etcdctl(host, guest):
    guest.until(GUIDE.command("paxledger-1 paxledger status"), "survives 1 more", cwd=DEPLOY)
    host(GUIDE.command("put alice"))
    assert "555-0100" in host(GUIDE.command("python3"))
    assert host(GUIDE.command("etcdctl")) == "alice\n555-0100\n"


def test_the_console_undoes_a_change(host):
    link = host("cat access/console.link").strip()
    assert link.startswith("http://127.0.0.1:7300/")
    assert host(f"{STATUS_CODE} '{link}'") == "200"

    def order(action, **fields):
        curl = "curl -fsS -H 'Origin: http://127.0.0.1:7300' --json @-"
        body = json.dumps({"action": action, **fields})
        return json.loads(host(f"{curl} '{link.replace('/?', '/command?')}'", stdin=body))

    revision = json.loads(host(f"{ADMIN} put alice mistake -o json"))["revision"]
    change = {"prefix": b"alice".hex(), "since": revision - 1, "until": revision}
    assert order("undo", **change)["count"] == 1
    assert host(f"{ADMIN} get alice") == "555-0100\n"


def test_the_ports_are_at_loopback_and_demand_a_secret(host):
    published = re.findall(r"(\S+)->", host("docker ps --format '{{.Ports}}'"))
    assert sorted(published) == [f"127.0.0.1:{port}" for port in (2379, 7111, 7112, 7113, 7300)]
    for path in ("", "events", "?token=wrong"):
        assert host(f"{STATUS_CODE} 'http://127.0.0.1:7300/{path}'") == "403"
    refused = host("! curl -sS --cacert access/etcd-ca.crt https://127.0.0.1:2379/version 2>&1")
    assert re.search("certificate required|reset by peer|Broken pipe", refused)
    host("! paxledger get alice --endpoint 127.0.0.1:7111")


def test_a_program_connects_from_a_container_and_from_the_host(host):
    host(GUIDE.block("user add app"))
    assert host(GUIDE.block("docker run")) == "555-0100\n"
    assert host(GUIDE.block("compose-published")) == "555-0100\n"


def test_a_node_returns_after_the_loss_of_its_volume(host):
    before = configuration(host, 3)
    follow(host, *GUIDE.block("rm --stop").splitlines())
    host(f"{ADMIN} status --wait 2m")
    assert host(f"{ADMIN} get alice --node 3") == "555-0100\n"
    assert configuration(host, 3) == before


def test_a_backup_is_restored_with_its_users(host):
    before = configuration(host)
    host(f"{ADMIN} get alice --verify")
    follow(host, *section("Back up"), f"{ADMIN} put alice later", *section("Restore"))
    assert configuration(host).splitlines()[0] != before.splitlines()[0]
    assert "555-0100" in host(f"{ADMIN} get alice --verify")
    assert host(GUIDE.command("etcdctl")) == "alice\n555-0100\n"
    assert host(GUIDE.block("docker run")) == "555-0100\n"


def test_a_cluster_of_the_last_release_keeps_its_name_its_data_and_its_fronts(host, guest):
    """Only the Compose file is old. tests/releases has the programs of that release."""
    old = subprocess.check_output(["git", "show", "7fa5887:deploy/compose.yaml"], cwd=ROOT)
    guest.write(f"{DEPLOY}/old.yaml", slowed(old.decode()))
    host(f"docker compose --profile '*' down --volumes; docker tag {IMAGE} paxledger:0.6.0")
    follow(host, "docker compose -f old.yaml up --detach")
    follow(host, "docker compose -f old.yaml run --rm --no-deps etcd-user")
    host("docker exec paxledger-paxledger-1-1 paxledger put alice 555-0100 --timeout 60s")
    secret = "grep ^secret: /var/lib/docker/volumes/paxledger_etcd/_data/credentials"
    before = configuration(host), host(secret)

    assert host(GUIDE.block("--no-deps --detach")).count("survives 1 more") == 3
    nodes = host("docker ps --quiet --filter name=paxledger-paxledger")
    host(GUIDE.command("--profile etcd up"))
    assert host("docker ps --quiet --filter name=paxledger-paxledger") == nodes
    assert (configuration(host), host(secret)) == before
    read = """curl -fsS -d '{"key": "YWxpY2U="}' http://etcd-{1,2}:2379/v3/kv/range"""
    assert host(f"docker exec paxledger-paxledger-1-1 {read}").count('"NTU1LTAxMDA="') == 2


def test_down_leaves_nothing_running(host):
    follow(host, *section("Stop"))
    assert host("docker ps --all --quiet") == ""


def test_a_notebook_starts_a_cluster_and_connects_to_that_of_compose(host, guest, network):
    # pip is too slow in the guest, so this image is built outside.
    load(guest, build_image(network, f"paxledger-lab:{VERSION}", "--target lab"))
    follow(host, *section("Notebooks"))
    link = host("cat access/lab.link").strip()
    assert host(f"{STATUS_CODE} http://127.0.0.1:8888/api/contents") == "403"
    assert "01_first_cluster.ipynb" in host(f"curl -fsS '{link.replace('/?', '/api/contents?')}'")
    cell = (
        "import paxledger\n"
        "with paxledger.Cluster(nodes=1) as cluster:\n"
        "    cluster.client().put('bob', '555-0199')\n"
        "print(paxledger.Client('/etc/paxledger/credentials').get('alice'))"
    )
    client = Path(__file__).with_name("notebook_client.py").read_text()
    run_cell = f"docker exec -i paxledger-lab-1 python - {shlex.join([link, cell])}"
    assert "555-0100" in host(run_cell, stdin=client)
    assert "555-0100" in host(GUIDE.command("python3"))
