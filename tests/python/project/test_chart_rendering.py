"""What Helm renders from the chart. tests/deploy installs it."""

import subprocess

import pytest
import yaml

from cluster import ROOT

CHART = ROOT / "deploy/helm/paxledger"
ALL_PARTS = (
    "fronts.enabled=true,backups.enabled=true,monitoring.enabled=true,users.app.role=read,"
    "mirror.from={http://etcd:2379}"
)


@pytest.fixture(scope="module", autouse=True)
def _helm():
    subprocess.run([ROOT / "scripts/install-kubernetes", "helm"], check=True)


def template(*options, name="ledger"):
    command = [ROOT / "build/etcd/kubernetes/bin/helm", "template", name, CHART, *options]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def render(*options):
    done = template("--set", ALL_PARTS, *options)
    assert done.returncode == 0, done.stderr
    objects = yaml.load_all(done.stdout, yaml.CSafeLoader)
    return {(each["kind"], each["metadata"]["name"]): each for each in objects}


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
        "--set-literal=mirror.user=$(SIZE): #",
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
    assert (settings["history"], settings["mirror"]["user"]) == ("1d", "$$(SIZE): #")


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
        ("mirror.from={https://etcd},mirror.cacert=ca.crt", "mirror.secret"),
    ],
)
def test_a_wrong_value_is_refused_by_its_name(value, named):
    done = template("--set", value)
    assert done.returncode != 0 and named in done.stderr, done.stderr


def test_scrub_can_be_off_without_quotes():
    assert r"scrub: \"off\"" in template("--set", "settings.scrub=false").stdout


def test_a_name_that_no_service_can_have_is_refused():
    assert "invalid release name" in template(name="my.ledger").stderr
