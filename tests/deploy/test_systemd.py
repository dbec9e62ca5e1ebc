"""The Debian package under systemd. The guest is m1, and m2 and m3 are processes outside of it."""

import re
import shlex
from functools import partial

import pytest

from harness.guide import Guide
from harness.paths import DEB, GUEST, ROOT, VERSION

FOLDER = "/var/lib/paxledger"
PRODUCTION = Guide("machines.md", "Production")
INSTALL = Guide("install.md").command("apt install")
ENABLE = PRODUCTION.command("systemctl enable --now paxledger")
WAIT = PRODUCTION.command("paxledger status --wait 10m")
RESTART = Guide("machines.md", "Restart one node after another").command("restart")
READ_FRONT = """curl -fsS 127.0.0.1:2379/v3/kv/range -d '{"key": "YWxpY2U="}'"""
ETCD = shlex.quote(str(ROOT / "build/etcd/bin/etcd"))
ETCD_3_4 = shlex.quote(str(GUEST / "tools/bin/etcd"))
NUMBER_IN_BASE64 = "NTU1LTAxMDA="


@pytest.fixture(scope="module")
def m1(guest):
    return partial(guest.run, cwd=FOLDER)


def join_command(output):
    return re.search("paxledger join .*", output)[0] + " --no-start"


def start_peer(network, name):
    network.spawn(name, "paxledgerd", cwd=name)


def main_pid(guest, unit):
    return guest.run(f"systemctl show -P MainPID {unit}").strip()


def test_three_machines_form_a_cluster(guest, network, m1):
    guest.copy(DEB, f"/var/tmp/paxledger_{VERSION}_amd64.deb")
    guest.run(INSTALL, cwd="/var/tmp")
    guest.run("grep -q Apache /usr/share/doc/paxledger/copyright")
    m1(PRODUCTION.command("paxledger init"))
    m1(ENABLE)
    for node in (2, 3):
        join = join_command(m1(PRODUCTION.command("paxledger member add")))
        network.run(f"mkdir m{node}")
        network.run(f"{join} --listen 10.0.0.{node} --http-port 730{node}", cwd=f"m{node}")
        start_peer(network, f"m{node}")
    m1(PRODUCTION.command("member add 2 3"))
    assert "survives 1 more" in m1(WAIT)
    m1("paxledger put alice 555-0100")


def test_commands_leave_the_service_alone(guest):
    pid = main_pid(guest, "paxledger")
    refused = guest.attempt("paxledger restart", cwd=FOLDER)
    assert refused.returncode != 0 and "systemctl" in refused.stderr
    assert "not all nodes are stopped" in guest.attempt("paxledger down", cwd=FOLDER).stderr
    assert main_pid(guest, "paxledger") == pid
    for user in ("root", "nobody"):
        advice = guest.attempt(f"runuser -u {user} paxledger status", cwd="/").stderr
        assert FOLDER in advice and "--nodes" not in advice


def test_a_restart_fails_if_the_node_cannot_start(guest, m1):
    m1("sed -i s/^history:/histroy:/ cluster.yaml")
    assert guest.attempt("systemctl restart paxledger").returncode != 0
    guest.until("journalctl -u paxledger", "histroy")
    m1("sed -i s/histroy/history/ cluster.yaml; systemctl start paxledger")
    pid = main_pid(guest, "paxledger")
    m1(RESTART)
    assert main_pid(guest, "paxledger") != pid


def test_the_front_serves_once_it_has_started(guest, m1):
    assert guest.attempt("systemctl start paxledger-etcd").returncode != 0, "it has no credentials"
    for command in Guide("machines.md", "Serve etcd clients").commands():
        m1(command)
    assert NUMBER_IN_BASE64 in m1(READ_FRONT)


def test_the_zeromq_front_serves_once_it_has_started(m1):
    for command in Guide("machines.md", "Serve ZeroMQ programs").commands():
        m1(command)
    assert re.search(r"tcp://127.0.0.1:5577 +scans .* listening", m1("paxledger status"))
    m1("systemctl disable --now paxledger-zeromq; sed -i /^zeromq:/d cluster.yaml")


def test_backups_continue_their_file(m1):
    for command in Guide("backup.md", "Hourly backups").commands():
        m1(command)
    m1("paxledger put bob 555-0199; systemctl start paxledger-backup")
    m1("cp /var/backups/paxledger/*.backup /mnt/monday.backup; cp cluster.pub /mnt")
    m1("paxledger verify /mnt/monday.backup --keys cluster.pub")


def test_another_machine_reads_the_metrics_with_the_token(network, m1):
    for part in ("http.token", "OPTIONS=", "systemctl restart paxledger"):
        m1(PRODUCTION.command(part))
    scrape = "curl -fsS 10.0.0.1:7301/metrics"
    assert "401" in network.attempt(scrape).stderr
    token = m1("cat data/http.token").strip()
    network.until(f"{scrape} -H 'Authorization: Bearer {token}'", "paxledger_")


def test_a_machine_boots_before_its_peers(guest, network, m1):
    for name in ("m2", "m3"):
        network.end(name)
    guest.reboot()
    for unit in ("paxledger", "paxledger-etcd"):
        guest.until(f"systemctl is-active {unit}")
    assert "node 2" in guest.attempt("paxledger status --wait 5s", cwd=FOLDER).stderr
    for name in ("m2", "m3"):
        start_peer(network, name)
    m1(WAIT)
    guest.until(READ_FRONT, NUMBER_IN_BASE64)


def test_a_node_refuses_more_data_than_its_memory_holds(guest, network, m1):
    m1("systemctl set-property --runtime paxledger MemoryMax=256M")
    m1(RESTART)
    put = "head -c 1000000 /dev/urandom | paxledger put big/$i - --timeout 60s"
    assert "allows 48" in network.attempt(f"for i in {{1..60}}; do {put}; done", cwd="m2").stderr
    status = guest.attempt(WAIT, cwd=FOLDER)
    assert status.returncode == 4
    assert "NO writes that grow the data, and survives 1 more" in status.stdout + status.stderr
    assert m1("systemctl show -P NRestarts paxledger").strip() == "0"


def test_a_long_recovery_extends_the_timeout(guest, network, m1):
    """The node reads the large values from a slow disk."""
    override = "/run/systemd/system/paxledger.service.d/slow.conf"
    m1("systemctl stop paxledger; sync")
    m1("find data -type f -size +1M -exec dd if={} iflag=nocache count=0 status=none ';'")
    guest.write(override, "[Service]\nTimeoutStartSec=10s\nIOReadBandwidthMax=/dev/vda 3M\n")
    m1("systemctl daemon-reload; systemctl start paxledger")
    began, ready = (
        int(m1(f"systemctl show -P {moment}TimestampMonotonic paxledger"))
        for moment in ("ExecMainStart", "ActiveEnter")
    )
    assert ready - began > 10_000_000
    m1(f"rm {override}; systemctl daemon-reload")
    network.run("paxledger delete --prefix big/", cwd="m2")


def test_an_upgrade_leaves_no_old_program_running(guest, m1):
    steps = Guide("upgrade.md", "Restart one node after another")
    guest.run(steps.command("apt install") + " --reinstall", cwd="/var/tmp")
    for part in ("status", "systemctl restart", "try-restart", "status"):
        m1(steps.command(part))
    for unit in ("paxledger", "paxledger-etcd"):
        assert "deleted" not in m1(f"readlink /proc/{main_pid(guest, unit)}/exe")
    assert NUMBER_IN_BASE64 in m1(READ_FRONT)


def test_a_purge_keeps_only_the_data(guest):
    guest.run(PRODUCTION.command("apt purge") + " --yes")
    assert guest.attempt("pgrep paxledger").returncode == 1
    assert guest.run("find /etc /var/lib/systemd -path '*paxledger*'") == ""
    assert "loaded" not in guest.run("systemctl list-units --all --no-legend 'paxledger*'")
    guest.run(f"ls {FOLDER}/data/node-1/identity /var/backups/paxledger/*.backup")


def test_a_machine_is_replaced(guest, network, m1):
    guest.run(f"rm -r {FOLDER} /run/systemd/system.control/paxledger.service.d")
    guest.run(INSTALL, cwd="/var/tmp")
    m1(join_command(network.run("paxledger member replace 1", cwd="m2")))
    m1(ENABLE)
    m1(WAIT)
    network.end("m3")
    assert "555-0100" in m1("paxledger get alice --timeout 60s")


def test_a_program_connects_to_a_restored_cluster(guest, network, m1):
    network.end("m2")
    m1("systemctl stop paxledger; rm -r ./*")
    for command in Guide("backup.md", "Restore").commands():
        m1(command)
    m1("systemctl start paxledger-backup")
    m1(Guide("machines.md", "Users").command("user add alice"))
    guest.install_python_package()
    program = "import paxledger; print(paxledger.Client('alice.credentials').get('bob'))"
    assert "555-0199" in m1("python3", stdin=program)


def test_a_mirror_refuses_etcd_3_4(network):
    network.spawn("old-etcd", f"{ETCD_3_4} --data-dir old-etcd")
    network.until("etcdctl endpoint health")
    refused = network.attempt("paxledger mirror start --from http://127.0.0.1:2379")
    network.end("old-etcd")
    assert "needs etcd 3.5 or newer" in refused.stderr
    assert not (network.folder / "cluster.yaml").exists()


def test_the_mirror_runs_as_a_service(guest, network, m1):
    """One certificate stands for kubeadm's authority, server and client."""
    url, pki = "https://10.0.0.2:2379", "/etc/kubernetes/pki/etcd"
    network.run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=etcd "
        "-addext subjectAltName=IP:10.0.0.2 -keyout etcd.key -out etcd.crt"
    )
    network.spawn(
        "etcd",
        f"{ETCD} --listen-client-urls {url} --advertise-client-urls {url} --client-cert-auth "
        "--cert-file etcd.crt --key-file etcd.key --trusted-ca-file etcd.crt",
    )
    etcdctl = f"etcdctl --endpoints {url} --cacert etcd.crt --cert etcd.crt --key etcd.key"
    network.until(f"{etcdctl} put config/retries 3")
    for name in ("ca.crt", "healthcheck-client.crt", "healthcheck-client.key"):
        guest.copy(network.folder / f"etcd{name[-4:]}", f"{pki}/{name}")

    m1("systemctl stop paxledger; rm -r ./*")
    m1(Guide("mirror.md", "With systemd").block("systemctl").replace("127.0.0.1", "10.0.0.2"))
    guest.until("paxledger mirror verify", "are equal", cwd=FOLDER)
    network.run(f"{etcdctl} del config/retries")
    guest.until("paxledger history config/retries", "delete", cwd=FOLDER)
    m1("paxledger undo 3 --into-etcd --yes")
    assert network.run(f"{etcdctl} get --print-value-only config/retries") == "3\n"
