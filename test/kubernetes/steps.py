"""The steps that change the release. Each begins and ends with three working members."""

import json
import secrets
import time
from pathlib import Path

import manual
import outages
from controlplane import NAMESPACE, CommandError, Object, get, is_ready, kubectl, refusal, run, until
from release import BACKUPS, CHART, Release

# A problem is sent when it has lasted 10 s.
ALERT_SECONDS = 20
# A healthy pod is ready within this time, because the DNS caches its previous address for 30 s.
READY_SECONDS = 40


def upgrade(release: Release) -> None:
    """A new version with a new setting fails no request and alerts nobody."""
    release.webhook.alerts.clear()
    release.webhook.changes.clear()
    with release.traffic() as traffic:
        release.upgrade("image.tag=next,settings.backup-interval=6s")
        release.await_members(3)
        time.sleep(ALERT_SECONDS)
    assert not traffic.failures(), traffic.failures()
    assert release.webhook.changes, "the webhook gets no messages at all"
    assert not release.webhook.alerts, release.webhook.alerts


def wrong_setting(release: Release) -> None:
    """A wrong setting is refused. Without that check it stops the rollout, and the other pods can still restart."""
    revision = get("statefulset", "rollcall")["status"]["updateRevision"]
    assert "rollcall-check" in refusal(lambda: release.upgrade("settings.backup-intervall=5m"))
    assert "backup-intervall" in release.lab.log_of("rollcall-check-*")
    assert get("statefulset", "rollcall")["status"]["updateRevision"] == revision

    release.upgrade("settings.backup-intervall=5m,upgradeCheck=false")
    until("the last pod fails", lambda: "backup-intervall" in release.lab.log_of("rollcall-2"))
    release.kill_container("rollcall-1")
    until("a publish succeeds", lambda: release.rollcall("config", "publish", "wrong.yaml", stdin="a: 1"), seconds=120)
    release.upgrade("settings.backup-intervall=null,upgradeCheck=true")
    release.await_members(3)


def scale(release: Release) -> None:
    """Three members become five and three again, without a restart. None is allowed until the other two are removed."""
    containers = release.containers(0, 1, 2)
    with release.traffic() as traffic:
        release.upgrade("replicas=5")
        release.await_members(5)
    assert not traffic.failures(), traffic.failures()
    assert release.containers(0, 1, 2) == containers
    outages.five_members(release)  # a killed server refuses requests until the Service drops it
    scale_down(release)


def scale_down(release: Release) -> None:
    containers = release.containers(0, 1, 2)
    with release.traffic() as traffic:
        assert "change only replicas" in refusal(lambda: release.upgrade("replicas=3,image.tag=released"))
        release.upgrade("replicas=3")
        until("two members are down", lambda: len(lost_members(release)) == 2)
        assert "members remove" in refusal(lambda: release.upgrade("image.tag=released"))
        assert "disruption budget" in refusal(try_eviction)
        for member in lost_members(release):
            assert "members remove" in member["problems"][0]["advice"], member
            release.rollcall("members", "remove", member["id"])
        kubectl("delete", "pvc", "data-rollcall-3", "data-rollcall-4")
        release.upgrade("replicas=3")
        release.await_members(3)
        until("a pod may be evicted", try_eviction)
    assert not traffic.failures(), traffic.failures()
    assert release.containers(0, 1, 2) == containers


def rotate_secret(release: Release) -> None:
    """Three rounds replace the cluster secret without a failed request. A skipped round stops at the first pod."""
    old, new = "cluster-secret", "cluster-secret-2"
    put_secret(new)
    with release.traffic() as traffic:
        release.upgrade(f"clusterSecret.key={new},clusterSecret.secondKey={old}")
        until("the last pod reports the skipped round", lambda: "skipped" in release.lab.log_of("rollcall-2"))
        time.sleep(READY_SECONDS)
        status = get("statefulset", "rollcall")["status"]
        assert (status["updatedReplicas"], status["readyReplicas"]) == (1, 2), status

        for key, second in ((old, new), (new, old), (new, "")):
            release.upgrade(f"clusterSecret.key={key},clusterSecret.secondKey={second}", "--wait")
            release.await_members(3)
            if second:
                until("the round is complete", lambda: is_round_complete(release))
        kubectl("patch", "secret", "rollcall", "--patch", json.dumps({"data": {old: None}}))
        kubectl("delete", "pod", "rollcall-0")
        release.await_members(3)
    assert not traffic.failures(), traffic.failures()


def operate(release: Release) -> None:
    """`helm test` passes only while the Service answers, and the manual's backup works without a port-forward."""
    assert "such as 30848" in refusal(lambda: release.upgrade("service.type=NodePort"))
    release.upgrade("networkPolicy.enabled=true,networkPolicy.from[0].ipBlock.cidr=10.0.0.0/8")  # nothing enforces it
    run("helm", "test", "rollcall")
    selector = get("service", "rollcall")["spec"]["selector"]
    kubectl("patch", "service", "rollcall", "--patch", json.dumps({"spec": {"selector": {"matches": "nothing"}}}))
    until("the Service has no pods", lambda: not get("endpoint", "rollcall").get("subsets"))
    assert "rollcall-test" in refusal(lambda: run("helm", "test", "rollcall"))
    kubectl(
        "patch", "service", "rollcall", "--patch", json.dumps({"spec": {"selector": {"matches": None, **selector}}})
    )
    release.await_members(3)

    release.paste(manual.block("kubernetes.md", "rollcall backup"))
    assert b"pool: 10" in (release.folder / "rollcall.backup").read_bytes()


def upgrade_release(release: Release) -> None:
    """The last release is upgraded, rolled back and upgraded again without a failed request."""

    def upgrade_with_old_values() -> None:
        with release.traffic() as traffic:
            run("helm", "upgrade", "rollcall", str(CHART), "--reuse-values", "--set", "image.tag=current")
            release.await_members(3)
        assert not traffic.failures(), traffic.failures()

    upgrade_with_old_values()
    if "migrated the data directory" in kubectl("logs", "rollcall-0"):
        return  # after a change of the data format, only go_back leads back
    # A rollback deletes what the old chart lacks, but the pods that it has not reached yet must be able to restart.
    with outages.down(release, 2):
        release.roll_back()
        outages.await_stuck_rollout(updated=1, ready=2)
        killed = release.containers(0)
        release.kill_container("rollcall-0")
        until("rollcall-0 restarts", lambda: release.containers(0) != killed and is_ready(get("pod", "rollcall-0")))
        until("a publish succeeds", lambda: release.rollcall("config", "publish", "rollback.yaml", stdin="a: 1"))
    with release.traffic() as traffic:
        release.await_members(3)
    assert not traffic.failures(), traffic.failures()
    upgrade_with_old_values()


def go_back(release: Release, chart: Path, backup_time: str) -> None:
    """The last release starts with the last scheduled backup from before the upgrade."""
    release.uninstall()
    put_secret("cluster-secret")  # a rotation deletes the default key
    release.install(chart, f"image.tag=released,settings.restore={BACKUPS},settings.restore-time={backup_time}")
    assert release.rollcall("config", "get", "app.yaml").strip() == "pool: 10"


def is_round_complete(release: Release) -> bool:
    """Reports whether all members accept the second secret, and none dials with it."""
    state = json.loads(release.rollcall("members", "--json"))["secondSecret"]
    return (state["acceptedByAll"], state["dialedByAny"]) == ("yes", "no")


def put_secret(key: str) -> None:
    """Stores a new cluster secret under a key of the Secret."""
    kubectl("patch", "secret", "rollcall", "--patch", json.dumps({"stringData": {key: secrets.token_urlsafe(48)}}))


def await_backup(release: Release) -> None:
    until("a backup has all changes", lambda: "has all changes" in doctor(release))


def doctor(release: Release) -> str:
    try:
        return release.rollcall("doctor")
    except CommandError as findings:
        return str(findings)


def lost_members(release: Release) -> list[Object]:
    return [member for member in release.members() if member["state"] == "down"]


def try_eviction() -> str:
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "rollcall-0"}}
    path = f"/api/v1/namespaces/{NAMESPACE}/pods/rollcall-0/eviction?dryRun=All"
    return kubectl("create", "--raw", path, "--filename=-", stdin=json.dumps(eviction))
