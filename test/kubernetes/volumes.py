"""The steps that lose volumes. Each begins and ends with three working members."""

import re
import shlex
import subprocess

import manual
from controlplane import get, kubectl, run, until
from release import Release
from steps import await_backup

PAGE = "kubernetes.md"


def lose_one_volume(release: Release) -> None:
    """A pod with an empty volume replaces its member."""
    with release.traffic() as traffic:
        release.paste(manual.block(PAGE, "delete pod rollcall-1"))
        release.await_members(3)
    assert not traffic.failures(), traffic.failures()


def lose_two_volumes(release: Release) -> None:
    """The cluster goes on with the last copy, nothing advises to discard that copy, and a wrong ID can be corrected."""
    publish_to_survivor(release, "last-copy.yaml")
    release.paste(manual.block(PAGE, "delete pod rollcall-0 rollcall-1"))
    until("an empty pod names the remedy", lambda: "members recover" in kubectl("logs", "rollcall-0"))
    assert "restore again" not in release.lab.log_of("rollcall-0")

    survivor = survivor_id(release)
    stop_servers = manual.block(PAGE, "recover.rollcall-2=ID").split("&&")[0]
    notes = release.paste(stop_servers, ID="f" * 32)
    assert "recover=null" in notes, notes
    [read_log] = re.findall(r"kubectl .* logs .*", notes)
    until("the log names the right ID", lambda: survivor in run(*shlex.split(read_log)))
    recover(release, survivor)
    assert release.rollcall("config", "get", "last-copy.yaml").strip() == "a: 1"


def lose_one_node(release: Release) -> None:
    """A member is replaced although its node never answers again."""
    publish_to_survivor(release, "one-node.yaml")
    lose_nodes(release, 1)
    release.paste(manual.block(PAGE, "delete pod rollcall-1"))
    release.await_members(3)
    assert release.rollcall("config", "get", "one-node.yaml", server=address_of("rollcall-1")).strip() == "a: 1"
    replace_nodes(release, 1)


def lose_two_nodes(release: Release) -> None:
    """The cluster goes on with the last copy although the other nodes never answer again."""
    publish_to_survivor(release, "two-nodes.yaml")
    lose_nodes(release, 0, 1)
    release.paste(manual.block(PAGE, "delete pod rollcall-0 rollcall-1"))
    recover(release, survivor_id(release))
    assert release.rollcall("config", "get", "two-nodes.yaml", server=address_of("rollcall-0")).strip() == "a: 1"
    replace_nodes(release, 0, 1)


def lose_all_volumes(release: Release) -> None:
    """The cluster restores its newest backup by itself, and tells no client that a configuration is gone."""
    release.upgrade("autoRestore.enabled=true")
    release.await_members(3)
    release.rollcall("config", "publish", "restored.yaml", stdin="a: 1")
    await_backup(release)
    with release.traffic() as traffic:
        release.lose_volumes(0, 1, 2)
        release.await_members(3)
    assert not {"status 404", "wrong answer"} & traffic.outcomes["read"].keys(), traffic.failures()
    assert release.rollcall("config", "get", "restored.yaml").strip() == "a: 1"


def address_of(pod: str) -> str:
    address: str = get("pod", pod)["status"]["podIP"]
    return address


def publish_to_survivor(release: Release, name: str) -> None:
    release.rollcall("config", "publish", name, stdin="a: 1")
    until("rollcall-2 has the change", lambda: release.rollcall("config", "get", name, server=address_of("rollcall-2")))


def lose_nodes(release: Release, *ordinals: int) -> None:
    """Cuts the power of the nodes of some pods, and deletes these nodes when Kubernetes has noticed."""
    nodes = [release.lab.home_of(ordinal) for ordinal in ordinals]
    for node in nodes:
        node.cut_power()
    for node in nodes:
        node.await_missed()
        release.paste(manual.block(PAGE, "delete node"), NODE=node.name)


def replace_nodes(release: Release, *ordinals: int) -> None:
    """Boots new nodes, and moves the members from node1 back to them."""
    for ordinal in ordinals:
        release.lab.home_of(ordinal).replace()
        release.lose_volumes(ordinal)
        release.await_members(3)


def survivor_id(release: Release) -> str:
    """Looks up the ID of rollcall-2 through the manual's port-forward."""
    forward = shlex.split(manual.block(PAGE, "port-forward pod/rollcall-2").split("&")[0])
    with subprocess.Popen(forward, stdout=subprocess.DEVNULL) as process:
        try:
            until("the port is forwarded", lambda: release.members("127.0.0.1:8848"))
            found: str = next(member["id"] for member in release.members("127.0.0.1:8848") if member.get("self"))
            return found
        finally:
            process.kill()


def recover(release: Release, survivor: str) -> None:
    output = release.paste(manual.block(PAGE, "recover.rollcall-2=ID"), ID=survivor)
    [job] = re.findall(r"job\.batch/(\S+) condition met", output)
    assert job not in release.recoveries, f"{job} would not have run if the earlier Job had been left behind"
    release.recoveries.add(job)
    release.await_members(3)
    release.rollcall("config", "publish", "recovered.yaml", stdin=f"job: {job}")
