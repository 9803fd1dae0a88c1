"""The Spring Cloud example as providers with the manual's preStop hook, and as their caller."""

import json
import time

import manual
from controlplane import Object, create, create_namespace, get, is_ready, kubectl, until
from images import GREETER
from release import PASSWORD, Release

NAMESPACE = "shop"
JAVA = "java -Xmx192m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Duser.home=/tmp -jar /greeter.jar"


class Shop:
    """Two providers and a caller. They run on node1, which never fails."""

    def __init__(self, release: Release) -> None:
        self.release = release
        create_namespace(NAMESPACE)
        release.rollcall("namespaces", "add", "prod")
        release.rollcall("config", "publish", "--namespace=prod", "greeter.yaml", stdin="greeting: Hello")
        release.paste(manual.block("deploy.md", "tokens add prestop").replace("kubectl", f"kubectl -n {NAMESPACE}"))
        # kubectl turns the manual's YAML into JSON.
        pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: hook}\n" + manual.block("deploy.md", "preStop:")
        self.hook: Object = json.loads(kubectl("create", "--dry-run=client", "-ojson", "-f-", stdin=pod))["spec"]

        labels = {"app": "provider"}
        template = {"metadata": {"labels": labels}, "spec": self.pod(f"exec {JAVA}")}
        deployment = {"replicas": 2, "selector": {"matchLabels": labels}, "template": template}
        create("apps/v1", "Deployment", {"name": "provider", "namespace": NAMESPACE}, spec=deployment)
        self.await_providers()
        # The cache is Spring's default, which the example turns off.
        options = "--spring.cloud.nacos.discovery.register-enabled=false --spring.cloud.loadbalancer.cache.enabled=true"
        self.caller = self.start("caller", f"exec {JAVA} {options}")

    def pod(self, script: str) -> Object:
        """Returns the manual's pod with the example as its program."""
        variables = {
            "ROLLCALL_SERVER": "rollcall.rollcall:8848",
            "ROLLCALL_USER": "nacos",
            "ROLLCALL_PASSWORD": PASSWORD,
            "ROLLCALL_NAMESPACE": "prod",
            "SERVER_ADDRESS": "$(POD_IP)",
            "SERVER_PORT": "8080",
        }
        container = self.hook["containers"][0]
        container = container | {
            "image": GREETER,
            "command": ["sh", "-c", script],
            "env": container["env"] + [{"name": name, "value": value} for name, value in variables.items()],
            "readinessProbe": {"httpGet": {"path": "/greeting", "port": 8080}, "periodSeconds": 2, "timeoutSeconds": 5},
            "resources": {"requests": {"cpu": "100m"}},
            "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
            "volumeMounts": [{"name": "tmp", "mountPath": "/tmp"}],
        }
        return self.hook | {
            "containers": [container],
            "volumes": [{"name": "tmp", "emptyDir": {}}],
            "nodeSelector": {"kubernetes.io/hostname": "node1"},
            "securityContext": {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
        }

    def start(self, name: str, script: str) -> str:
        """Starts a single pod, and returns its address when it is ready."""
        create("v1", "Pod", {"name": name, "namespace": NAMESPACE}, spec=self.pod(script))
        until(f"{name} is ready", lambda: is_ready(get("pod", name, NAMESPACE)), seconds=600)
        address: str = get("pod", name, NAMESPACE)["status"]["podIP"]
        return address

    def await_providers(self) -> None:
        kubectl("-n", NAMESPACE, "rollout", "status", "deployment/provider", "--timeout=10m")
        until("the old providers are gone", lambda: len(self.providers()) == 2)

    def providers(self) -> list[str]:
        return kubectl("-n", NAMESPACE, "get", "pods", "--selector=app=provider", "--output=name").split()

    def await_offered(self, address: str) -> float:
        """Waits until callers are offered a provider, and returns the time of the monotonic clock."""
        until(f"{address} gets calls", lambda: address in self.offered())
        return time.monotonic()

    def offered(self) -> list[str]:
        """Returns the addresses of the providers that callers get."""
        answer = self.release.traffic().call("ns/instance/list?serviceName=greeter&namespaceId=prod&healthyOnly=true")
        return [host["ip"] for host in json.loads(answer)["hosts"] if host["enabled"]]
