"""Operates the Helm release rollcall with the commands of the manual."""

import json
import os
import signal
import subprocess
from pathlib import Path

import manual
from clients import WEBHOOK, Traffic, Webhook
from controlplane import HOST, NAMESPACE, ROOT, Object, create, create_namespace, get, kubectl, run, until
from lab import Lab

CHART = ROOT / "deploy/helm/rollcall"
PASSWORD = "the password of this test"
BACKUPS = "/backups"  # the mount itself, because a new server waits for a folder that is missing

VALUES = {
    "image": {"repository": "rollcall"},
    "existingSecret": "rollcall",
    "notify": {"targets": [{"format": "webhook", "secretName": "webhook"}]},
    "settings": {"backup-to": BACKUPS, "backup-interval": "5s"},
    "extraVolumes": [{"name": "backups", "persistentVolumeClaim": {"claimName": "backups"}}],
    "extraVolumeMounts": [{"name": "backups", "mountPath": BACKUPS}],
}


class Release:
    """The release rollcall, with a provider of the service orders and a webhook."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.webhook = Webhook()
        self.provider: subprocess.Popen[bytes] | None = None
        self.recoveries: set[str] = set()  # the Jobs that have run
        # The operator's folder has what the commands of the manual expect.
        self.folder = lab.state / "operator"
        run("helm", "package", str(CHART), f"--destination={self.folder}/dist")
        (self.folder / "rollcall").symlink_to(lab.work / "current")
        (self.folder / "password").write_text(PASSWORD)
        (self.folder / "values.json").write_text(json.dumps(VALUES))
        os.environ["PATH"] = f"{self.folder}:{os.environ['PATH']}"
        os.environ.update(ROLLCALL_USER="nacos", ROLLCALL_PASSWORD_FILE=f"{self.folder}/password")

        create_namespace(NAMESPACE)
        secrets = [f"--from-literal=admin-password={PASSWORD}", "--from-literal=cluster-secret=" + "secret-" * 8]
        kubectl("create", "secret", "generic", "rollcall", *secrets)
        kubectl("create", "secret", "generic", "webhook", f"--from-literal=url={WEBHOOK}")
        claim = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
        create("v1", "PersistentVolumeClaim", {"name": "backups"}, spec=claim)

    def install(self, chart: Path, values: str) -> None:
        run("helm", "install", "rollcall", str(chart), f"--values={self.folder}/values.json", "--set", values)
        self.await_members(3)
        if self.provider:
            self.provider.kill()  # the Service has a new address
        with (self.lab.logs / "orders.log").open("a") as log:
            command = self.command("register", "--beat", "orders", f"{HOST}:8080")
            self.provider = subprocess.Popen(command, stdout=log, stderr=log)
        until("the provider is listed", lambda: HOST in self.rollcall("instances", "orders"))

    def uninstall(self) -> None:
        run("helm", "uninstall", "rollcall")
        kubectl("delete", "pvc", "--selector=app.kubernetes.io/name=rollcall")

    def upgrade(self, values: str, *flags: str) -> None:
        run("helm", "upgrade", "rollcall", str(CHART), "--reset-then-reuse-values", "--set", values, *flags)

    def roll_back(self, *args: str) -> None:
        run("helm", "rollback", "rollcall", *args)

    def revision(self) -> int:
        return int(json.loads(run("helm", "get", "metadata", "rollcall", "--output=json"))["revision"])

    def address(self) -> str:
        return f"{get('service', 'rollcall')['spec']['clusterIP']}:8848"

    def command(self, *args: str, server: str = "") -> list[str]:
        return ["rollcall", *args, f"--server={server or self.address()}"]

    def paste(self, commands: str, **placeholders: str) -> str:
        """Runs commands of the manual. Those of rollcall go to the Service."""
        os.environ["ROLLCALL_SERVER"] = self.address()
        return manual.paste(self.folder, commands, **placeholders)

    def rollcall(self, *args: str, server: str = "", stdin: str = "") -> str:
        return run(*self.command(*args, server=server), stdin=stdin)

    def members(self, server: str = "") -> list[Object]:
        members: list[Object] = json.loads(self.rollcall("members", "--json", server=server))["members"]
        return members

    def traffic(self) -> Traffic:
        return Traffic(self.address(), PASSWORD)

    def is_rolled_out(self, replicas: int) -> bool:
        found = get("statefulset", "rollcall")
        status = found["status"]
        counts = {status.get(field, 0) for field in ("replicas", "readyReplicas", "updatedReplicas")}
        return counts == {replicas} and status["observedGeneration"] == found["metadata"]["generation"]

    def await_members(self, count: int) -> None:
        """Waits until the rollout is complete, and the cluster has that many voters without problems."""

        def is_complete() -> bool:
            if not self.is_rolled_out(count):
                return False
            members = self.members()
            return len(members) == count and not any(m.get("problems") or m["role"] == "observer" for m in members)

        until(f"{count} members work", is_complete, seconds=600)

    def lose_volumes(self, *ordinals: int) -> None:
        kubectl("delete", "pvc", *[f"data-rollcall-{n}" for n in ordinals], "--wait=false")
        kubectl("delete", "pod", *[f"rollcall-{n}" for n in ordinals])

    def containers(self, *ordinals: int) -> list[str]:
        """Returns the IDs of the containers of some pods. They change with each restart."""
        return [get("pod", f"rollcall-{n}")["status"]["containerStatuses"][0]["containerID"] for n in ordinals]

    def kill_container(self, pod: str) -> None:
        """Kills the server of a pod. /proc has only the processes of the lab."""
        for path in Path("/proc").glob("[0-9]*/cmdline"):
            try:
                args = path.read_text().split("\0")
            except OSError:
                continue  # the process has ended
            if args[0] == "/usr/bin/rollcall" and f"--cluster-advertise={pod}.rollcall-members:7848" in args:
                os.kill(int(path.parent.name), signal.SIGKILL)
                return
        raise AssertionError(f"{pod} does not run")
