"""What Helm renders from the chart. tests/deploy installs it."""

import json
import os
import shutil
import subprocess

import pytest
import yaml

from chart import CHART, render, template
from cluster import BIN_DIR, COMMAND, ROOT
from zeromq_probe import fetch, publish

ENTRY = "zeromq.entries[0].topic=scans,zeromq.entries[0].port=5577"
ZEROMQ = f"{ENTRY},settings.history=7d"


def test_an_upgrade_renders_the_same_and_no_secret():
    objects = render()
    assert objects == render("--is-upgrade")
    assert "Secret" not in {kind for kind, _ in objects}
    alerts = yaml.safe_load((ROOT / "deploy/prometheus/alerts.yml").read_bytes())
    assert objects["PrometheusRule", "ledger"]["spec"] == alerts


def test_the_chart_has_the_version_of_the_project():
    chart = yaml.safe_load((CHART / "Chart.yaml").read_bytes())
    for field in ("version", "appVersion"):
        assert f'\nversion = "{chart[field]}"\n' in (ROOT / "pyproject.toml").read_text()


def test_values_reach_the_nodes_as_they_were_written():
    objects = render(
        "--set=size=5,storage.className=no,antiAffinity=required,settings.history=1d",
        "--set=image.repository=localhost:5000/db,image.tag=20260101,image.pullSecrets={on}",
        "--set=mirror.secret=etcd,mirror.passwordFile=word",
        "--set-literal=mirror.user=$(SIZE) #",
    )
    nodes = objects["StatefulSet", "ledger"]["spec"]
    assert nodes["replicas"] == 5 and ("Service", "ledger-5") in objects
    assert nodes["volumeClaimTemplates"][0]["spec"]["storageClassName"] == "no"
    pod = nodes["template"]["spec"]
    assert pod["imagePullSecrets"] == [{"name": "on"}]
    assert "requiredDuringSchedulingIgnoredDuringExecution" in pod["affinity"]["podAntiAffinity"]
    (prepare,) = pod["initContainers"]
    assert prepare["image"] == "localhost:5000/db:20260101"
    settings = yaml.safe_load(prepare["env"][-1]["value"])
    assert (settings["history"], settings["mirror"]["user"]) == ("1d", "$$(SIZE) #")


def pods(*options):
    """Return the templates of all seven kinds of pods, by the names of their objects."""
    parts = f"fronts.enabled=true,backups.enabled=true,{ZEROMQ}"
    objects = render(*options, parts=parts)
    specs = {name: each["spec"] for (_, name), each in objects.items() if has_pods(each)}
    assert len(specs) == 7
    return {
        name: spec.get("jobTemplate", {"spec": spec})["spec"]["template"]
        for name, spec in specs.items()
    }


def has_pods(described):
    return described["kind"] in ("StatefulSet", "Deployment", "CronJob", "Job")


def test_each_pod_gets_the_labels_and_annotations_as_they_were_written(tmp_path):
    labels = {"team": "no", "example.org/tier": "010", "empty": ""}
    texts = ["false", "", "{{ .Values }}", "$(A) $$", "a: b\n---\n# c\n", "<no value>", "é\"'\\🙂"]
    annotations = {f"example.org/{number}": text for number, text in enumerate(texts)}
    values = tmp_path / "values.yaml"
    values.write_text(yaml.safe_dump({"podLabels": labels, "podAnnotations": annotations}))
    plain, marked = pods(), pods("--values", values)
    for before, after in zip(plain.values(), marked.values(), strict=True):
        own = before["metadata"]
        assert after["metadata"]["labels"] == own["labels"] | labels
        assert after["metadata"]["annotations"] == own.get("annotations", {}) | annotations
    (job,) = marked.keys() - plain.keys()  # Kubernetes refuses a change of a Job.
    assert job.startswith("ledger-backup-bind-")


@pytest.mark.parametrize(
    ("run_as", "ids"), [("900", [900] * 3), ("1000680000", [1000680000] * 3), ("assigned", [])]
)
def test_the_ids_of_all_pods_can_be_chosen_or_left_to_the_platform(run_as, ids, tmp_path):
    values = tmp_path / "values.yaml"
    values.write_text(f"runAs: {run_as}")
    for pod in pods("--values", values).values():
        context = pod["spec"]["securityContext"]
        fields = [name for name in ("runAsUser", "runAsGroup", "fsGroup") if name in context]
        assert [context[name] for name in fields] == ids and context["runAsNonRoot"]


def test_values_that_an_earlier_release_lacks_keep_their_defaults():
    """`helm upgrade --reuse-values` takes no defaults from the new chart."""
    assert pods("--set=enabled=null,runAs=null,podLabels=null,podAnnotations=null") == pods()


def test_the_last_user_can_be_revoked():
    objects = render(parts="size=3")
    (rule,) = objects["Role", "ledger-users"]["rules"]
    assert ("Deployment", "ledger-users") in objects and "ledger-users" in rule["resourceNames"]


@pytest.mark.parametrize("is_required", [False, True])
def test_the_fronts_can_require_authentication(is_required):
    objects = render(f"--set=fronts.requireAuth={is_required}")
    (front,) = objects["Deployment", "ledger-etcd"]["spec"]["template"]["spec"]["containers"]
    assert front["args"][0].endswith(" --client-cert-auth --require-auth\n") == is_required


def test_a_parent_chart_turns_it_on_and_off(tmp_path):
    shutil.copytree(CHART, tmp_path / "charts/paxledger")
    dependency = {"name": "paxledger", "version": "*", "condition": "paxledger.enabled"}
    parent = {"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": [dependency]}
    (tmp_path / "Chart.yaml").write_text(yaml.safe_dump(parent))
    assert ("StatefulSet", "ledger") in render(parts="paxledger.enabled=true", chart=tmp_path)
    assert render(parts="paxledger.enabled=false", chart=tmp_path) == {}


def test_only_the_named_peers_reach_the_ports_of_the_zeromq_front():
    peer = "zeromq.allowFrom[0].ipBlock.cidr=10.1.0.0/16"
    objects = render(parts=f"{ZEROMQ},{peer},zeromq.prefix=sc,monitoring.enabled=true")
    metrics, programs = objects["NetworkPolicy", "ledger-zeromq"]["spec"]["ingress"]
    assert metrics == {"ports": [{"port": 7190}]} and programs["ports"] == [{"port": 5577}]
    labelled = {"podSelector": {"matchLabels": {"ledger-zeromq-client": "true"}}}
    assert programs["from"] == [labelled, {"ipBlock": {"cidr": "10.1.0.0/16"}}]
    ports = objects["Service", "ledger-zeromq"]["spec"]["ports"]
    assert [each["port"] for each in ports] == [7190, 5577]
    (add,) = objects["Deployment", "ledger-users"]["spec"]["template"]["spec"]["initContainers"]
    assert add["command"][2:] == ["zeromq", "ledger-zeromq", "write", "sc"]
    assert ("PodMonitor", "ledger-zeromq") in objects


@pytest.mark.parametrize("is_shared", [False, True])
def test_the_pods_of_the_zeromq_front_share_a_lasting_journal(is_shared):
    more = f"zeromq.sharedStorage={str(is_shared).lower()},zeromq.entries[0].curve=keys"
    objects = render(parts=f"{ZEROMQ},{more}")
    pod = objects["Deployment", "ledger-zeromq"]["spec"]["template"]["spec"]
    (mode,) = objects["PersistentVolumeClaim", "ledger-zeromq"]["spec"]["accessModes"]
    assert (mode == "ReadWriteMany") == is_shared == ("affinity" not in pod)
    (front,) = pod["containers"]
    settings = yaml.safe_load(front["env"][0]["value"])
    mounts = {each["name"]: each["mountPath"] for each in front["volumeMounts"]}
    assert settings["zeromq_journal"]["dir"].startswith(mounts["journal"])
    assert settings["zeromq"][0]["curve"]["clients"] == mounts["curve-0"]


def test_the_container_of_the_zeromq_front_serves(make_cluster, tmp_path):
    """It runs the container's command, with other folders and ports."""
    topic = "a: $(b) 'c\" %s"
    objects = render(
        f"--set-literal=zeromq.entries[0].topic={topic}",
        parts=f"{ZEROMQ},zeromq.entries[0].subscriber=archive",
    )
    (front,) = objects["Deployment", "ledger-zeromq"]["spec"]["template"]["spec"]["containers"]
    cluster = make_cluster(1, with_keys=True).start()
    secrets, token = tmp_path / "secrets", "0123456789abcdef"
    secrets.mkdir()
    (secrets / "credentials").write_bytes(
        cluster.add_user("zeromq", "--role=write", "--prefix=a").read_bytes()
    )
    (secrets / "http.token").write_text(token)
    entry, http = (f"127.0.0.1:{cluster.take_port()}" for _ in range(2))
    settings = front["env"][0]["value"].replace("$$", "$")
    settings = settings.replace("0.0.0.0:5577", entry).replace("0.0.0.0:7190", http)
    settings = settings.replace("/var/lib/paxledger-zeromq", str(tmp_path))
    script = front["args"][0].replace("/etc/paxledger-zeromq", str(secrets))
    variables = {"PATH": f"{BIN_DIR}:{os.environ['PATH']}", "SETTINGS": settings}
    with subprocess.Popen([*front["command"], script], cwd=secrets, env=variables) as process:
        try:
            assert publish(f"tcp://{entry}", b"hello") > 0
            assert fetch(http, front["readinessProbe"]["httpGet"]["path"])[0] == 200
            assert fetch(http, "/status")[0] == 401
            (served,) = json.loads(fetch(http, "/status", token)[1])["entries"]
            assert served["topic"] == topic
            status = subprocess.check_output([COMMAND, "status"], cwd=secrets, text=True)
            assert f"tcp://{entry}" in status and "\narchive " in status
        finally:
            process.terminate()


@pytest.mark.parametrize(
    ("value", "named"),
    [
        ("replicas=5", "replicas"),
        ("size=4", "/size"),
        ("image.repository=paxledger:1", "/image/repository"),
        ("storage.size=20GB", "/storage/size"),
        ("resources.limits.memory=512m", "/resources/limits/memory"),
        ("settings.histroy=30d", "histroy"),
        ("users.app.role=root", "/users/app/role"),
        ("users.My_App.role=read", "My_App"),
        ("users.etcd.role=read", "the user of the fronts"),
        ("users.false.role=read", "put it in quotes"),
        ("users.app.role=admin,users.app.prefix=a/", "does not limit an administrator"),
        ("settings.history=30m", "ambiguous"),
        ("backups.schedule=hourly", "/backups/schedule"),
        ("backups.newAfter=7x", "/backups/newAfter"),
        ("mirror.from={etcd}", "/mirror/from"),
        (ENTRY, "settings.history"),
        (f"{ZEROMQ},zeromq.entries[0].topic=a#b", "/zeromq/entries/0/topic"),
        (f"{ZEROMQ},zeromq.entries[0].connect=tcp://app:1", "/zeromq/entries/0"),
        (f"{ZEROMQ},zeromq.entries[0].port=7190", "is taken"),
        (f"{ZEROMQ},zeromq.entries[0].group=g,zeromq.entries[0].subscriber=s", "has group"),
        (f"{ZEROMQ},zeromq.prefix=lab/", "zeromq.prefix"),
        (f"{ZEROMQ},users.zeromq.role=read", "the user of the ZeroMQ front"),
        (f"{ZEROMQ},mirror.from={{http://etcd:2379}}", "a mirror takes no messages"),
        ("mirror.from={https://etcd},mirror.cacert=ca.crt", "mirror.secret"),
        ("settings.mirror.since=recent", "mirror.from"),
        ("backups.enabled=true,backups.newAfter=1d1w", "backups.newAfter"),
        ("backups.enabled=true,backups.keep=100001", "backups.keep"),
        ("podLabels.app=mine", "podLabels"),
        ("podAnnotations.inject=false", "/podAnnotations/inject"),
        ("runAs=0", "/runAs"),
        ("enabled=false", "parent chart"),
    ],
)
def test_a_wrong_value_is_refused_by_its_name(value, named):
    done = template("--set", value)
    assert done.returncode != 0 and named in done.stderr, done.stderr


def test_scrub_can_be_off_without_quotes():
    assert r"scrub: \"off\"" in template("--set", "settings.scrub=false").stdout


def test_a_name_that_no_service_can_have_is_refused():
    assert "invalid release name" in template(name="my.ledger").stderr
