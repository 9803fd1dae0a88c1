"""Starts etcd, the API server, the controllers, the scheduler and CoreDNS in the current network namespace."""

import json
import os
import secrets
import subprocess
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
# The address of the control plane and the test. Node N has 10.200.0.N, and its pods are in 10.244.N.0/24.
HOST = "10.200.0.254"
BRIDGE = "br0"
# The namespace of the manual. It is the default of kubectl and Helm.
NAMESPACE = "rollcall"

# A Kubernetes object, or a part of one.
Object = dict[str, Any]


def run(*command: str, stdin: str = "") -> str:
    """Runs a command and returns its output. If it fails, the exception has its messages."""
    done = subprocess.run(command, input=stdin, capture_output=True, text=True)
    if done.returncode != 0:
        raise CommandError(f"{' '.join(command)}: {done.stdout}{done.stderr}")
    return done.stdout


class CommandError(Exception):
    """A command has ended with an exit code other than 0."""


def refusal(action: Callable[[], object]) -> str:
    """Returns the error of an action that must fail."""
    try:
        action()
    except CommandError as error:
        return str(error)
    raise AssertionError("the action was accepted")


def until(what: str, condition: Callable[[], object], seconds: float = 300) -> None:
    """Waits until the condition is true. A failing command or request counts as false."""
    deadline = time.monotonic() + seconds
    failure = ""
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except (CommandError, OSError) as error:
            failure = f"; the last error was: {error}"
        time.sleep(1)
    raise AssertionError(f"not after {seconds} s: {what}{failure}")


def kubectl(*args: str, stdin: str = "") -> str:
    return run("kubectl", *args, stdin=stdin)


def create(version: str, kind: str, metadata: Object, **fields: object) -> None:
    kubectl(
        "create",
        "--filename=-",
        stdin=json.dumps({"apiVersion": version, "kind": kind, "metadata": metadata, **fields}),
    )


def api(path: str) -> Object | None:
    """Reads from the API, which is cheaper than kubectl. Returns None if that fails, such as for a missing object."""
    try:
        with urllib.request.urlopen("http://127.0.0.1:8001" + path, timeout=20) as response:
            answer: Object = json.load(response)
            return answer
    except OSError:
        return None


def get(kind: str, name: str, namespace: str = NAMESPACE) -> Object:
    group = "apis/apps" if kind in ("statefulset", "deployment") else "api"
    found = api(f"/{group}/v1/namespaces/{namespace}/{kind}s/{name}")
    if not found:
        raise CommandError(f"cannot get the {kind} {name}")
    return found


def is_ready(pod_or_node: Object | None) -> bool:
    conditions = (pod_or_node or {}).get("status", {}).get("conditions", [])
    return any((condition["type"], condition["status"]) == ("Ready", "True") for condition in conditions)


def create_namespace(name: str) -> None:
    """Creates a namespace with the Pod Security level restricted."""
    create("v1", "Namespace", {"name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}})
    until("the namespace is ready", lambda: get("serviceaccount", "default", name))


def start(lab: Path, logs: Path) -> None:
    """Starts the control plane with its state in lab. It ends with the PID namespace."""

    def spawn(*command: str) -> None:
        with (logs / f"{command[0]}.log").open("w") as log:
            subprocess.Popen(command, cwd=lab, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    create_network(lab)
    write_credentials(lab)
    spawn("etcd", "--data-dir=etcd", "--unsafe-no-fsync")
    spawn(
        "kube-apiserver",
        "--etcd-servers=http://127.0.0.1:2379",
        "--cert-dir=certs",
        f"--bind-address={HOST}",
        f"--advertise-address={HOST}",
        "--service-cluster-ip-range=10.96.0.0/16",
        "--kubelet-preferred-address-types=InternalIP",
        "--token-auth-file=tokens.csv",
        "--authorization-mode=RBAC",
        "--service-account-key-file=accounts.key",
        "--service-account-signing-key-file=accounts.key",
        "--service-account-issuer=https://kubernetes.default.svc",
    )
    until("the API server is ready", lambda: run("kubectl", "get", "--raw=/readyz"))
    spawn("kubectl", "proxy", "--port=8001")
    spawn(
        "kube-controller-manager",
        "--kubeconfig=kubeconfig",
        "--leader-elect=false",
        "--secure-port=0",
        f"--flex-volume-plugin-dir={lab}/flex",
        "--service-account-private-key-file=accounts.key",
        "--root-ca-file=certs/apiserver.crt",
    )
    spawn("kube-scheduler", "--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
    # Many clusters cache names for 30 s, so members call a restarted pod at its old address.
    (lab / "Corefile").write_text(f"""
        .:53 {{
            bind {HOST}
            template ANY ANY {{
                rcode NXDOMAIN
            }}
        }}
        cluster.local:53 {{
            bind {HOST}
            kubernetes cluster.local {{
                kubeconfig {lab}/kubeconfig lab
                ttl 30
            }}
            cache 30
        }}
    """)
    spawn("coredns", "-conf", "Corefile")


def create_network(lab: Path) -> None:
    """Creates the bridge of the nodes, and lets the clients of the test reach and resolve what a pod does."""
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", BRIDGE, "up", "address", "02:00:00:00:00:fe", "type", "bridge")
    run("ip", "addr", "add", f"{HOST}/24", "dev", BRIDGE)
    for node in (1, 2, 3):
        run("ip", "route", "add", f"10.244.{node}.0/24", "via", f"10.200.0.{node}")
    run("ip", "route", "add", "10.96.0.0/16", "via", "10.200.0.1")  # the Services, through the node that never fails
    (lab / "resolv.conf").write_text(f"search svc.cluster.local cluster.local\nnameserver {HOST}\noptions ndots:5\n")
    run("mount", "--bind", str(lab / "resolv.conf"), "/etc/resolv.conf")


def write_credentials(lab: Path) -> None:
    """Creates an administrator, and points kubectl and Helm to the API server."""
    token = secrets.token_hex(16)
    run("openssl", "genrsa", "-out", str(lab / "accounts.key"), "2048")
    (lab / "tokens.csv").write_text(f"{token},admin,1,system:masters\n")
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "lab",
        "contexts": [{"name": "lab", "context": {"cluster": "lab", "user": "admin", "namespace": NAMESPACE}}],
        "clusters": [{"name": "lab", "cluster": {"server": f"https://{HOST}:6443", "insecure-skip-tls-verify": True}}],
        "users": [{"name": "admin", "user": {"token": token}}],
    }
    path = lab / "kubeconfig"
    path.touch(mode=0o600)
    path.write_text(json.dumps(config))
    os.environ["KUBECONFIG"] = str(path)
