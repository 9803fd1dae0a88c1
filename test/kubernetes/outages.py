"""The steps in which members are down, but keep their volumes. Each begins and ends with working members."""

import contextlib
import re
import time
from collections.abc import Iterator

import manual
from controlplane import get, is_ready, kubectl, refusal, until
from release import Release

# Callers notice a wrong list within this time: an instance expires after 30 s, and Spring caches lists for 35 s.
NOTICE_SECONDS = 70
# kube-proxy stops sending connections to an unready pod within this time, like the pause of the chart's preStop hook.
ROUTING_SECONDS = 5


def member_down(release: Release) -> None:
    """An upgrade is refused while one of three members is down, unless the rollout begins with that one."""
    for ordinal in (0, 1):
        with down(release, ordinal):
            assert_refused(release, f"rollcall-{ordinal}")
            release.upgrade("replicas=3")  # this restarts no pod
    with down(release, 2), release.traffic() as traffic:
        release.upgrade("podAnnotations.step=member-down")
        await_stuck_rollout(updated=1, ready=2)
    assert not traffic.failures(), traffic.failures()
    release.await_members(3)


def five_members(release: Release) -> None:
    """Five members can be upgraded while any one is down. Two are too many, and so is one for scaling down."""
    for ordinal in (4, 3, 2):
        with down(release, ordinal):
            release.upgrade("podAnnotations.step=five", "--dry-run=server")
    with down(release, 1):
        release.upgrade("podAnnotations.step=five", "--dry-run=server")
        assert "rollcall-1" in refusal(lambda: release.upgrade("replicas=3"))
        with down(release, 0):
            assert_refused(release, "rollcall-0, rollcall-1")
    with down(release, 0), release.traffic() as traffic:
        release.upgrade("podAnnotations.step=five")
        await_stuck_rollout(updated=5, ready=4)
    assert not traffic.failures(), traffic.failures()
    release.await_members(5)


def repair_by_upgrade(release: Release) -> None:
    """A rollout that is stuck at a bad value can be corrected, and an upgrade can repair the first pod."""
    too_large = "resources.requests.memory=100Ti,resources.limits.memory=100Ti"
    usual = "resources.requests.memory=1Gi,resources.limits.memory=2Gi"
    with release.traffic() as traffic:
        release.upgrade(too_large)
        await_stuck_rollout(updated=1, ready=2)
        release.upgrade(usual)
        release.await_members(3)

        release.upgrade(f"{too_large},manualRollout={release.revision() + 1}")
        kubectl("delete", "pod", "rollcall-0")
        await_stuck_rollout(updated=1, ready=2)
        revision = assert_refused(release, "rollcall-0")
        release.paste(manual.block("kubernetes.md", "manualRollout"), REVISION=revision)
        release.await_members(3)
    assert not traffic.failures(), traffic.failures()
    assert get("pod", "rollcall-1")["spec"]["containers"][0]["resources"]["limits"]["memory"] == "4Gi"
    with down(release, 0):
        assert_refused(release, "rollcall-0")  # the value manualRollout is still set


def power_cut(release: Release) -> None:
    """The leader's node loses power. The others elect a leader, the chart refuses an upgrade, and the node returns."""

    def is_leader_off_node1() -> bool:
        if leader(release) == 2:
            kubectl("delete", "pod", "rollcall-2")
            release.await_members(3)
        return leader(release) != 2

    until("the leader's node runs no application", is_leader_off_node1)
    ordinal = leader(release)
    node = release.lab.home_of(ordinal)
    node.cut_power()
    node.await_missed()
    until("a publish succeeds", lambda: release.rollcall("config", "publish", "power.yaml", stdin="a: 1"))
    await_unready(ordinal)
    assert_refused(release, f"rollcall-{ordinal}")
    time.sleep(NOTICE_SECONDS)
    node.boot()
    release.await_members(3)


def leader(release: Release) -> int:
    """Returns the number of the leader's pod."""
    address = next(member["address"] for member in release.members() if member["role"] == "leader")
    return int(re.findall(r"rollcall-(\d)", address)[0])


@contextlib.contextmanager
def down(release: Release, ordinal: int) -> Iterator[None]:
    """Keeps a member from starting, also in a new pod, by taking away its access to its data."""
    pod = f"rollcall-{ordinal}"
    node = release.lab.home_of(ordinal)
    data = node.folder / "disks" / get("persistentvolumeclaim", f"data-{pod}")["spec"]["volumeName"] / "data"
    mode = node.run("stat", "--format=%a", str(data)).strip()
    node.run("chmod", "0", str(data))
    release.kill_container(pod)
    until(f"{pod} fails to start", lambda: "permission denied" in kubectl("logs", pod))
    await_unready(ordinal)
    time.sleep(ROUTING_SECONDS)
    yield
    node.run("chmod", mode, str(data))
    until(f"{pod} is ready", lambda: is_ready(get("pod", pod)), seconds=600)


def await_unready(ordinal: int) -> None:
    def is_reported() -> bool:
        found = get("statefulset", "rollcall")
        is_counted: bool = found["status"].get("readyReplicas", 0) < found["spec"]["replicas"]
        return is_counted and not is_ready(get("pod", f"rollcall-{ordinal}"))

    until(f"Kubernetes reports rollcall-{ordinal} as not ready", is_reported)


def await_stuck_rollout(updated: int, ready: int) -> None:
    def is_stuck() -> bool:
        found = get("statefulset", "rollcall")
        counts = [found["status"].get(field) for field in ("observedGeneration", "updatedReplicas", "readyReplicas")]
        return counts == [found["metadata"]["generation"], updated, ready]

    until(f"{updated} pods are updated, and {ready} are ready", is_stuck, seconds=600)


def assert_refused(release: Release, pods: str) -> str:
    """Expects that the chart refuses a restart because of some pods. Returns the revision that it names."""
    message = refusal(lambda: release.upgrade("podAnnotations.step=refused"))
    revision = re.search(r"manualRollout=(\d+)", message)
    assert revision and f"not ready: {pods}." in message, message
    return revision[1]
