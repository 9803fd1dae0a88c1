"""The Kubernetes cluster of the test: the control plane, three nodes, and their local volumes."""

import contextlib
import logging
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import controlplane
import images
from controlplane import NAMESPACE, CommandError, Object, api, create
from node import Node

log = logging.getLogger("lab")

# The nodes of the volumes, by the numbers of their pods. node1 never fails, so rollcall-2 survives, as in the manual.
HOMES = [3, 2, 1, 2, 3]


class Lab:
    """All its processes, mounts and loop devices end with the PID namespace."""

    def __init__(self, work: Path, groups: list[Path]) -> None:
        self.work = work
        self.folder = work / "lab"
        self.logs = self.folder / "logs"
        self.state = self.folder / "state"
        self.logs.mkdir(parents=True)
        self.state.mkdir()
        log.info("the logs are in %s", self.logs)
        # Proxies and settings of the caller do not apply in the lab.
        for name in list(os.environ):
            if name.lower().endswith("_proxy") or name.startswith(("ROLLCALL_", "HELM_", "XDG_", "CONTAINERD_")):
                del os.environ[name]
        os.environ["HOME"] = str(self.state)
        controlplane.start(self.state, self.logs)

        common = [images.pause(self.state, work / "pause"), *(work / "dist").glob("*_image.tar")]
        self.nodes = {n: Node(self.folder, n, groups, common) for n in (2, 3)}
        self.nodes[1] = Node(self.folder, 1, groups, [*common, images.greeter(self.state)])
        with ThreadPoolExecutor() as pool:
            list(pool.map(Node.boot, self.nodes.values()))
        self.create_storage()
        threading.Thread(target=self.serve, daemon=True).start()

    def home_of(self, ordinal: int) -> Node:
        return self.nodes[HOMES[ordinal]]

    def create_storage(self) -> None:
        """Creates the default storage class, and the volume for backups, which all nodes share."""
        metadata = {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
        create("storage.k8s.io/v1", "StorageClass", metadata, provisioner="kubernetes.io/no-provisioner")
        shared = self.state / "backups"
        shared.mkdir()
        shared.chmod(0o777)  # fsGroup does not apply to a hostPath
        create_volume("backups", {"name": "backups"}, accessModes=["ReadWriteMany"], hostPath={"path": str(shared)})

    def serve(self) -> None:
        """Gives each new claim a volume, and keeps the logs of all pods. It never returns."""
        provided = set()
        while True:
            time.sleep(1)
            self.keep_logs()
            for claim in (api(f"/api/v1/namespaces/{NAMESPACE}/persistentvolumeclaims") or {}).get("items", []):
                name, uid = claim["metadata"]["name"], claim["metadata"]["uid"]
                if name.startswith("data-") and uid not in provided:
                    try:
                        self.provide(name, uid)
                        provided.add(uid)
                    except CommandError as error:
                        log.warning("no volume for %s: %s", name, error)

    def provide(self, claim: str, uid: str) -> None:
        """Creates a volume on the claim's home node, or on node1 while that is off."""
        home = self.home_of(int(claim.rsplit("-", 1)[1]))
        node = home if home.pid else self.nodes[1]
        term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node.name]}]}
        create_volume(
            uid,
            {"name": claim, "uid": uid},
            accessModes=["ReadWriteOnce"],
            local={"path": str(node.add_disk(uid))},
            nodeAffinity={"required": {"nodeSelectorTerms": [term]}},
        )

    def keep_logs(self) -> None:
        """Links each container's log as POD.UID.RESTARTS.log, because the kubelet deletes it with the pod."""
        for node in self.nodes.values():
            with contextlib.suppress(FileNotFoundError):  # the kubelet was faster
                for path in node.folder.glob("log/pods/*/*/*.log"):
                    _, pod, uid = path.parents[1].name.split("_")
                    with contextlib.suppress(FileExistsError):
                        os.link(path, self.logs / f"{pod}.{uid}.{path.name}")

    def log_of(self, pods: str) -> str:
        """Returns the output of all pods whose names have matched a pattern."""
        self.keep_logs()
        return "".join(path.read_text() for path in self.logs.glob(f"{pods}.*.log"))


def create_volume(name: str, claim: Object, **spec: object) -> None:
    spec |= {"storageClassName": "local", "capacity": {"storage": "2Gi"}, "claimRef": {"namespace": NAMESPACE, **claim}}
    create("v1", "PersistentVolume", {"name": name}, spec=spec)
