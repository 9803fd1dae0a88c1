"""What the test needs from the machine. As a program, it ends with status 77 if something is missing."""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

PROGRAMS = """
    etcd kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet kubectl helm coredns containerd ctr
    runc ip nft openssl mkfs.ext4 unshare nsenter curl java mvn
""".split()
# The kubelet needs these controllers.
CONTROLLERS = {"cpu", "cpuacct", "cpuset", "memory", "devices", "freezer", "pids"}
# No process outlives a command that runs with this prefix.
ISOLATE = ["unshare", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"]


def cni_folder() -> Path | None:
    """Returns the folder with the CNI plug-ins."""
    folders = [*os.environ.get("CNI_PATH", "").split(":"), "/usr/lib/cni", "/opt/cni/bin"]
    return next((Path(folder).resolve() for folder in folders if folder and Path(folder, "ptp").exists()), None)


def current_groups() -> dict[str, Path]:
    """Returns the control groups of this process, by the controllers of their hierarchies. Version 2 has the key ""."""
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    groups = {}
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, group = line.split(":", 2)
        for _, point, kind, options, *_ in mounts:
            is_version_1 = kind == "cgroup" and set(controllers.split(",")) <= set(options.split(","))
            if point.startswith("/sys/fs/cgroup") and (is_version_1 or (kind == "cgroup2" and not controllers)):
                groups[controllers] = Path(point + group)
    return groups


def create_group(group: Path) -> None:
    group.mkdir(exist_ok=True)
    for name in ("cpuset.cpus", "cpuset.mems"):  # a new cpuset accepts no process without them
        if (group / name).exists():
            (group / name).write_text((group.parent / name).read_text())


def remove_group(group: Path) -> None:
    """Removes a control group and those below it. It waits up to a minute for killed processes to end."""
    deadline = time.monotonic() + 60
    while group.exists():
        try:
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)


@contextlib.contextmanager
def own_groups() -> Iterator[list[Path]]:
    """Creates a control group in each hierarchy. They are below those of this process, whose limits thus apply."""
    groups = [parent / f"rollcall-test-{os.getpid()}" for parent in current_groups().values()]
    try:
        for group in groups:
            create_group(group)
        yield groups
    finally:
        for group in groups:
            remove_group(group)


def obstacle() -> str:
    """Returns why this machine cannot run the test, or "" if it can."""
    if sys.platform != "linux" or os.geteuid() != 0:
        return "it needs root on Linux"
    missing = [program for program in PROGRAMS if not shutil.which(program)]
    if missing:
        return f"not in PATH: {', '.join(missing)}"
    if not cni_folder():
        return "the CNI plug-ins are missing; set CNI_PATH to their folder"
    if not CONTROLLERS <= set(",".join(current_groups()).split(",")):
        return f"it needs cgroup v1 with the controllers {', '.join(sorted(CONTROLLERS))}"
    trial = (
        "ip link add type veth; ip link add type bridge; nft add table trial; truncate -s 8M disk; mkfs.ext4 -q disk"
    )
    try:
        with own_groups(), tempfile.TemporaryDirectory() as folder:
            command = [*ISOLATE, "sh", "-ec", f"{trial}; mount -o loop disk ."]
            done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    except OSError as error:
        return f"it cannot create control groups: {error}"
    return f"the machine refuses namespaces, networks or loop devices: {done.stderr.strip()}" if done.returncode else ""


if __name__ == "__main__":
    reason = obstacle()
    if reason:
        print(f"The test cannot run here: {reason}. See test/kubernetes/README.md.", file=sys.stderr)
        sys.exit(77)
