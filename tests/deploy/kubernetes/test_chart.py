"""The Helm chart on a kubelet, with the commands of the guides."""

import base64
import json
import re
import sys

import pytest
import yaml

from harness.guide import Guide
from kubernetes.installation import use_namespace
from kubernetes.release import GUIDE, SLOW, TIMING, Release

PODS = "kubectl get pods --selector app=ledger -o jsonpath='{.items[*].metadata.uid}'"


@pytest.fixture(scope="module", autouse=True)
def ledger(guest):
    use_namespace(guest.network, "default")
    return Release(guest.network, "ledger")


def all_secrets(ledger):
    return [ledger.secret(suffix) for suffix in ("", "-user-app", "-etcd", "-etcd-client")]


def test_helm_install_alone_founds_a_cluster_with_a_drawn_name(ledger, network):
    network.run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
    ledger.follow("helm install", f"--timeout 10m {SLOW}")
    assert re.fullmatch("ledger-[0-9a-f]{8}", ledger.wait_healthy())
    network.until(GUIDE.command("exec ledger-1 -- paxledger status"))
    network.until(GUIDE.command("put alice"))


def test_an_upgrade_adds_users_fronts_backups_and_settings(ledger, network):
    before = ledger.secret()
    values = yaml.safe_load(ledger.adapt(GUIDE.block("fronts:")))
    values["settings"]["timing"] = TIMING
    (network.folder / "ledger.yaml").write_text(yaml.safe_dump(values))
    ledger.follow("helm upgrade")
    assert ledger.secret() == before
    assert "history: 30d" in network.run("kubectl exec ledger-1 -- cat cluster.yaml")
    assert "555-0100" in ledger.ask_front()


def test_a_pod_connects_with_the_secret_of_its_user(ledger, network):
    network.run("kubectl label namespace default pod-security.kubernetes.io/enforce-")
    assert "555-0100" in ledger.run_program()


def test_the_command_line_and_python_connect_at_a_forwarded_port(ledger, network):
    ledger.follow("{.data.credentials}")
    with ledger.forwarding("port-forward service/ledger-1"):
        network.until(GUIDE.command("--endpoint 127"), "555-0100")
        ledger.follow("> forwarded.credentials")
        program = GUIDE.command("python3 -c").replace("python3", sys.executable)
        network.until(program, "555-0100")


def test_the_console_answers_at_a_forwarded_port(ledger, network):
    network.spawn("console", f"sh -c 'exec {GUIDE.command('paxledger console')} >console.txt'")
    link = network.until("grep -o 'http.*token=[^#]*' console.txt").strip()
    with ledger.forwarding("port-forward ledger-1"):
        network.until(f"curl -fsSL --cookie-jar cookies '{link}' | grep '<title>'", "Paxledger")
    network.end("console")


def test_the_monitor_names_the_port_and_the_token_of_the_metrics(ledger, network):
    render = "helm template ledger deploy/helm/paxledger --show-only templates/monitoring.yaml"
    monitor = network.run(f"{render} --set monitoring.enabled=true,monitoring.alerts=false")
    (endpoint,) = yaml.safe_load(monitor)["spec"]["podMetricsEndpoints"]
    token = base64.b64decode(ledger.secret()[endpoint["authorization"]["credentials"]["key"]])
    port = f'{{..ports[?(@.name=="{endpoint["port"]}")].containerPort}}'
    address = network.run(f"kubectl get pod ledger-1 -o jsonpath='{{.status.podIP}}:{port}'")
    scrape = f"curl -fsS http://{address}/metrics"
    assert "401" in network.attempt(scrape).stderr
    header = b"Authorization: Bearer " + token
    assert "paxledger_ready" in network.run(f"{scrape} --header @-", stdin=header)


def test_the_cron_job_makes_a_backup(ledger):
    ledger.fetch_backup()


def test_another_size_is_refused_before_a_node_stops(ledger, network):
    before = network.run(PODS), all_secrets(ledger)
    for command in (GUIDE.command("helm upgrade"), GUIDE.command("helm template")):
        done = network.attempt(command.replace("--values", "--set size=1 --values"))
        assert done.returncode != 0 and "size-cannot-change" in done.stderr
    ledger.follow("helm rollback")
    ledger.wait_healthy()
    assert (network.run(PODS), all_secrets(ledger)) == before


def test_a_rollback_keeps_all_keys_and_revokes_a_newer_user(ledger, network):
    def prefixes():
        listed = json.loads(network.until("kubectl exec ledger-1 -- paxledger user list -o json"))
        return {user["name"]: user["prefix"] for user in listed["users"]}

    before = all_secrets(ledger)
    ledger.follow("helm upgrade", "--set users.odd.role=read,users.odd.prefix='$(RELEASE) \"$$'")
    assert prefixes() == {"app": "", "etcd": "", "odd": '$(RELEASE) "$$'}
    ledger.follow("helm rollback")
    assert all_secrets(ledger) == before
    assert prefixes() == {"app": "", "etcd": ""}


def test_a_new_installation_continues_on_kept_volumes_even_without_the_secret(ledger, network):
    before = ledger.wait_healthy(), all_secrets(ledger)
    ledger.follow("helm uninstall")
    network.run("kubectl wait pods --selector app=ledger --for delete --timeout 4m")
    network.run("kubectl get pvc ledger-backup && kubectl delete secret ledger")
    ledger.follow("helm install", "--values ledger.yaml --timeout 10m")
    pods = network.run(PODS)
    ledger.follow("helm template")
    assert (ledger.wait_healthy(), all_secrets(ledger)) == before
    assert network.run(PODS) == pods
    assert "555-0100" in ledger.run_program(tight=True)


def test_a_backup_is_restored_into_a_release_of_another_size(ledger, network):
    copy = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "restored-user-app"}}
    copy["data"] = ledger.secret("-user-app")
    for part in ("user remove", "delete secret ledger", "helm uninstall", "pvc --selector"):
        ledger.follow(part)
    ledger.follow("secret --ignore-not-found")

    restored, guide = Release(network, "restored"), Guide("backup.md")
    restored.follow("helm install", f"--set size=1 {SLOW}", guide)
    advice = restored.follow("RELEASE=restored", guide=guide)
    assert "kubectl exec restored-1 -- cat cluster.yaml" in advice and "nodes.yaml" not in advice
    network.run("kubectl create -f -", stdin=json.dumps(copy))
    upgrade = "helm upgrade restored deploy/helm/paxledger --reuse-values --wait"
    network.run(f"{upgrade} --set users.app.role=write")
    assert "555-0100" in restored.run_program()
    restored.follow("helm uninstall")


def test_a_release_mirrors_an_etcd_and_undoes_a_deletion(network):
    mirror, guide = Release(network, "mirror"), Guide("mirror.md", "With Helm")
    network.run("cp pki/etcd/ca.crt .")
    network.run("for end in crt key; do cp pki/etcd/healthcheck-client.$end client.$end; done")
    etcdctl = (
        "etcdctl --endpoints 10.0.0.254:2379 --cacert ca.crt --cert client.crt --key client.key"
    )
    network.run(f"{etcdctl} put alice 555-0199")
    values = mirror.adapt(guide.block("mirror:")).replace("ETCD", "10.0.0.254")
    (network.folder / "mirror.yaml").write_text(values)
    mirror.follow("create secret", guide=guide)
    mirror.follow("helm install", f"--set users.app.role=read --timeout 10m {SLOW}", guide)
    network.until(guide.command("paxledger status"), "mirror +of https://10.0.0.254:2379")

    deleted = json.loads(network.run(f"{etcdctl} del alice -w json"))["header"]["revision"]
    undo = f"paxledger undo --prefix alice --since {deleted - 1} --into-etcd --yes --timeout 30s"
    network.run(f"kubectl exec mirror-1 -- {undo}")
    assert "555-0199" in network.run(f"{etcdctl} get alice")
    assert "555-0199" in mirror.run_program()
    mirror.follow("helm uninstall")


def test_the_account_of_the_nodes_replaces_no_entry_and_makes_no_other_secret(network):
    render = "helm template probe deploy/helm/paxledger --show-only templates/node-scripts.yaml"
    network.run(f"""
        {render} | kubectl -n default apply -f -
        mkdir -p account && cp pki/ca.crt account && echo default >account/namespace
        kubectl -n default create token probe-nodes >account/token
        sed 's/ACCOUNT=.*/ACCOUNT=account/' deploy/helm/paxledger/files/secrets.sh >secrets.sh""")
    start = "KUBERNETES_SERVICE_HOST=10.0.0.254 KUBERNETES_SERVICE_PORT=6443; source ./secrets.sh"
    network.until(f"{start}; echo first >entry; add_to_secret probe entry")
    for name, code in (("probe", 409), ("other", 403)):
        refused = network.attempt(f"{start}; echo second >entry; add_to_secret {name} entry")
        assert refused.returncode == 1 and f"answered {code}" in refused.stderr
