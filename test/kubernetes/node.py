"""A node with containerd, a kubelet and kube-proxy, in namespaces and control groups of its own."""

import logging
import os
import shutil
import signal
import subprocess
from pathlib import Path

import machine
from controlplane import BRIDGE, api, is_ready, run, until

log = logging.getLogger("node")

SCRIPT = Path(__file__).with_name("node.sh").resolve()


class Node:
    def __init__(self, lab: Path, number: int, groups: list[Path], images: list[Path]) -> None:
        self.lab = lab
        self.number = number
        self.name = f"node{number}"
        self.folder = lab / "state" / self.name
        self.groups = [group / self.name for group in groups]
        self.images = images
        self.process: subprocess.Popen[bytes] | None = None
        self.pid = 0  # of the node's first process; 0 while the node is off

    def boot(self) -> None:
        """Starts the node with what its disks have, and returns when it is ready."""
        log.info("%s boots", self.name)
        if not self.folder.exists():
            (self.folder / "disks").mkdir(parents=True)
            (self.folder / "images").mkdir()
            for image in self.images:
                (self.folder / "images" / image.name).symlink_to(image)
        for group in self.groups:
            machine.create_group(group)
        # The control groups come first, because they become the root of the cgroup namespace.
        enter = 'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs"; shift; done; shift; exec "$@"'
        command = [
            "sh",
            "-ec",
            enter,
            "sh",
            *map(str, self.groups),
            "--",
            *machine.ISOLATE,
            "--uts",
            "--ipc",
            "--cgroup",
        ]
        command += [str(SCRIPT), str(self.number), str(machine.cni_folder()), str(self.lab.parent / "pause")]
        with (self.lab / "logs" / f"{self.name}.log").open("a") as output:
            self.process = subprocess.Popen(
                command, cwd=self.folder, stdin=subprocess.PIPE, stdout=output, stderr=output
            )
        children = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children")
        until(f"{self.name} has its namespaces", children.read_text, seconds=60)
        pid = children.read_text().strip()
        peer = ["peer", "name", "eth0", "address", f"02:00:00:00:00:0{self.number}", "netns", pid]
        run("ip", "link", "add", self.name, "up", "master", BRIDGE, "type", "veth", *peer)
        assert self.process.stdin
        self.process.stdin.write(b"\n")
        self.process.stdin.close()
        until(f"{self.name} is ready", self.is_ready)
        self.pid = int(pid)

    def is_ready(self) -> bool:
        assert self.process and self.process.poll() is None, f"{self.name} has stopped; see its log"
        return is_ready(api(f"/api/v1/nodes/{self.name}"))

    def cut_power(self) -> None:
        """Ends the node without a word to its peers, so their connections stay open."""
        log.info("%s loses power", self.name)
        assert self.process
        pid, self.pid = self.pid, 0
        run("ip", "link", "delete", self.name)
        os.kill(pid, signal.SIGKILL)
        self.process.wait()
        for group in self.groups:
            machine.remove_group(group)

    def await_missed(self) -> None:
        until(f"Kubernetes misses {self.name}", lambda: not is_ready(api(f"/api/v1/nodes/{self.name}")))

    def replace(self) -> None:
        """Boots a new machine with the name of this one, which is off."""
        shutil.rmtree(self.folder)
        self.boot()

    def run(self, *command: str) -> str:
        """Runs a command in the node. Paths must be absolute."""
        return run("nsenter", f"--target={self.pid}", "--mount", "--net", "--pid", *command)

    def add_disk(self, name: str) -> Path:
        """Mounts a new file system of 2 GiB, and returns its path in the node."""
        point = self.folder / "disks" / name
        point.mkdir(exist_ok=True)
        run("truncate", "--size=2G", f"{point}.img")
        run("mkfs.ext4", "-q", "-F", f"{point}.img")
        self.run("mount", "-o", "loop", f"{point}.img", str(point))
        return point

    def reuse_address(self, address: str) -> None:
        """Lets the next pod get an address that is free again."""
        network, host = address.rsplit(".", 1)
        (self.folder / "lib/cni/networks/lab/last_reserved_ip.0").write_text(f"{network}.{int(host) - 1}")
