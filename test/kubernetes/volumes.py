"""The steps that lose volumes. Each begins and ends with three working members."""

import re
import shlex
import subprocess
import time

import manual
from controlplane import get, is_ready, kubectl, refusal, run, until
from outages import await_unready
from release import Release
from steps import READY_SECONDS, await_backup, scale_down

PAGE = "kubernetes.md"
EXAMPLE = "recover.rollcall-2=ID"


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
    notes = release.paste(recovery().split("&&")[0], ID="f" * 32)
    assert "recover=null" in notes, notes
    await_job_log(notes, survivor)
    recover(release, survivor)
    assert release.rollcall("config", "get", "last-copy.yaml").strip() == "a: 1"


def wrong_pod(release: Release) -> None:
    """A recovery that names an empty pod is refused while the survivor is ready, and can be corrected otherwise."""
    publish_to_survivor(release, "wrong-pod.yaml")
    release.lose_volumes(0, 1)
    survivor = survivor_id(release)
    wrong = recovery("recover.rollcall-1=ID").split("&&")[0]
    assert "have data: rollcall-2." in refusal(lambda: release.paste(wrong, ID=survivor))

    kubectl("delete", "pod", "rollcall-2")  # without a leader, the new pod stays unready
    await_unready(2)
    notes = release.paste(wrong, ID=survivor)
    assert "recover.POD=null" in notes, notes
    await_job_log(notes, "holds no data")
    assert "recover.POD=null" in refusal(lambda: recover(release, survivor))
    corrected = recovery("recover.rollcall-2=ID --set recover.rollcall-1=null")
    recover(release, survivor, corrected.replace("--reuse-values", "--reset-then-reuse-values"))
    assert release.rollcall("config", "get", "wrong-pod.yaml").strip() == "a: 1"


def roll_back_recovery(release: Release) -> None:
    """No Helm command repeats a recovery, which would split the cluster."""
    release.lose_volumes(0, 1)
    survivor = survivor_id(release)
    # A rollback ends this recovery, so no upgrade has taken the voters from its Job.
    release.paste(recovery().rsplit("&&", 1)[0], ID=survivor)
    recovered = release.revision()
    release.roll_back()
    release.await_members(3)
    members = member_ids(release)
    assert "most pods are ready" in refusal(lambda: recover(release, survivor))

    def roll_back_in_vain(*flags: str) -> None:
        release.roll_back(str(recovered), *flags)
        logs = ("logs", "--selector=job-name", "--tail=-1")
        until("the Job names the way out", lambda: "recover=null" in kubectl(*logs))
        assert "Start them first" in refusal(lambda: release.upgrade("replicas=3"))

    roll_back_in_vain()
    release.paste(recovery().split("&&")[-1])
    release.await_members(3)
    roll_back_in_vain("--no-hooks")
    release.roll_back()
    release.await_members(3)
    assert member_ids(release) == members
    assert_one_cluster(release, 3)


def lose_three_of_five(release: Release) -> None:
    """The first three of five pods form no cluster of their own, and the other two take the ordinary recovery."""
    release.upgrade("replicas=5")
    release.await_members(5)
    release.rollcall("config", "publish", "five.yaml", stdin="a: 1")
    until("rollcall-4 has it", lambda: release.rollcall("config", "get", "five.yaml", server=address_of("rollcall-4")))
    third, fourth = (f"recover.{pod}={survivor_id(release, pod)}" for pod in ("rollcall-3", "rollcall-4"))
    with release.traffic() as traffic:
        release.lose_volumes(0, 1, 2)
        until("an empty pod names the remedy", lambda: "members recover" in kubectl("logs", "rollcall-0"))
        time.sleep(READY_SECONDS)
    assert not any(is_ready(get("pod", f"rollcall-{n}")) for n in range(3))
    assert not {"status 403", "status 404", "wrong answer"} & traffic.outcomes["read"].keys(), traffic.failures()

    assert "have data: rollcall-4." in refusal(lambda: release.paste(recovery(third)))
    release.paste(recovery(f"{third},{fourth}"))
    release.await_members(5)
    assert release.rollcall("config", "get", "five.yaml", server=address_of("rollcall-0")).strip() == "a: 1"
    assert_one_cluster(release, 5)
    scale_down(release)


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


def survivor_id(release: Release, pod: str = "rollcall-2") -> str:
    """Looks up the ID of a pod through the manual's port-forward."""
    forward = shlex.split(manual.block(PAGE, "port-forward pod/rollcall-2").split("&")[0].replace("rollcall-2", pod))
    with subprocess.Popen(forward, stdout=subprocess.DEVNULL) as process:
        try:
            until("the port is forwarded", lambda: release.members("127.0.0.1:8848"))
            found: str = next(member["id"] for member in release.members("127.0.0.1:8848") if member.get("self"))
            return found
        finally:
            process.kill()


def member_ids(release: Release, server: str = "") -> set[str]:
    return {member["id"] for member in release.members(server)}


def assert_one_cluster(release: Release, size: int) -> None:
    """Expects that each pod knows the same members, and gets a change."""
    servers = [address_of(f"rollcall-{n}") for n in range(size)]
    assert all(member_ids(release, server) == member_ids(release, servers[0]) for server in servers)
    name = f"revision-{release.revision()}.yaml"
    release.rollcall("config", "publish", name, stdin="a: 1")
    until("all pods have the change", lambda: all(release.rollcall("config", "get", name, server=s) for s in servers))


def await_job_log(notes: str, text: str) -> None:
    """Reads the log of a recovery with the command in Helm's notes, until it has a text."""
    [read_log] = re.findall(r"kubectl .* logs .*", notes)
    until(f"the Job logs {text!r}", lambda: text in run(*shlex.split(read_log)))


def recovery(values: str = EXAMPLE) -> str:
    """Returns the manual's three commands for a recovery, with other values in the first."""
    return manual.block(PAGE, EXAMPLE).replace(EXAMPLE, values)


def recover(release: Release, survivor: str, commands: str = "") -> None:
    output = release.paste(commands or recovery(), ID=survivor)
    [job] = re.findall(r"job\.batch/(\S+) condition met", output)
    assert job not in release.recoveries, f"{job} would not have run if the earlier Job had been left behind"
    release.recoveries.add(job)
    release.await_members(3)
    release.rollcall("config", "publish", "recovered.yaml", stdin=f"job: {job}")
