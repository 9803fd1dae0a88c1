"""Drives nacos-sdk-python 2.x and 3.x for the compatibility tests: reads commands from
standard input and writes what the SDK reports to standard output, one JSON object a
line. Arguments: server host, server port, namespace.
"""

import asyncio
import importlib.metadata
import json
import os
import sys

OUT, sys.stdout = sys.stdout, sys.stderr  # standard output is only for the protocol

from v2.nacos import (  # noqa: E402
    BatchRegisterInstanceParam, ClientConfigBuilder, ConfigParam, DeregisterInstanceParam, ListInstanceParam,
    NacosConfigService, NacosNamingService, RegisterInstanceParam, SubscribeServiceParam, TLSConfig,
)


def write(obj):
    OUT.write(json.dumps(obj) + "\n")
    OUT.flush()


def shown(hosts):
    return [{
        "ip": h.ip, "port": h.port, "cluster": h.clusterName, "weight": h.weight,
        "enabled": h.enabled, "healthy": h.healthy, "metadata": h.metadata,
    } for h in hosts]


def group(o):
    return {"group_name": o["group"]} if o.get("group") else {}


def wanted(o, instance):
    return RegisterInstanceParam(
        service_name=o["service"], ip=instance["ip"], port=instance["port"], weight=instance["weight"],
        enabled=instance["enabled"], cluster_name=instance.get("cluster", ""),
        metadata=instance.get("metadata") or {}, ephemeral=not instance.get("persistent"), **group(o))


class Driver:
    def __init__(self, host, port, namespace):
        self.settings = (host + ":" + port, namespace)
        self.naming = None
        self.configs = None

    def client_config(self):
        address, namespace = self.settings
        here = os.getcwd()
        credentials = {name: os.environ.get("SDK_" + name.upper()) for name in (
            "username", "password", "access_key", "secret_key")}
        builder = ClientConfigBuilder()
        for name, value in credentials.items():
            if value:
                getattr(builder, name)(value)
        if ca_file := os.environ.get("SDK_CA_FILE"):
            builder.tls_config(TLSConfig(
                enabled=True, ca_file=ca_file, cert_file=os.environ["SDK_CERT_FILE"], key_file=os.environ["SDK_KEY_FILE"]))
        return (builder.server_address(address).namespace_id(namespace)
                .log_dir(here + "/log").cache_dir(here + "/cache").load_cache_at_start(False).build())

    async def connect(self):
        self.naming = await NacosNamingService.create_naming_service(self.client_config())

    async def register(self, o):
        return self.done(await self.naming.register_instance(wanted(o, o)))

    async def batch(self, o):
        return self.done(await self.naming.batch_register_instances(BatchRegisterInstanceParam(
            service_name=o["service"], instances=[wanted(o, i) for i in o["batch"]], **group(o))))

    async def deregister(self, o):
        return self.done(await self.naming.deregister_instance(DeregisterInstanceParam(
            service_name=o["service"], ip=o["ip"], port=o["port"], cluster_name=o.get("cluster", ""),
            ephemeral=not o.get("persistent"), **group(o))))

    async def update(self, o):
        return self.done(await self.naming.update_instance(wanted(o, o)))

    async def lookup(self, o):
        hosts = await self.naming.list_instances(
            ListInstanceParam(service_name=o["service"], healthy_only=None, **group(o)))
        return {"hosts": shown(hosts)}

    async def subscribe(self, o):
        async def told(hosts):
            write({"service": o["service"], "hosts": shown(hosts)})

        await self.naming.subscribe(
            SubscribeServiceParam(service_name=o["service"], subscribe_callback=told, **group(o)))
        return {}

    async def status(self, _):
        return {"text": "UP" if await self.naming.server_health() else "DOWN"}

    async def config(self, o):
        """Reads, watches and publishes a configuration. It keeps listening."""
        async def told(*what):
            print("the listener received", what)

        self.configs = await NacosConfigService.create_config_service(self.client_config())
        which = {"data_id": o["service"], "group": o["group"]}
        text = "get: " + str(await self.configs.get_config(ConfigParam(**which)))
        await self.configs.add_listener(o["service"], o["group"], told)
        try:
            published = await self.configs.publish_config(ConfigParam(content="a", **which))
        except Exception as e:
            published = repr(e)
        return {"text": f"{text}; publish: {published}"}

    async def config_client(self):
        if self.configs is None:
            settings = self.client_config()
            if label := os.environ.get("SDK_LABEL"):
                settings.app_conn_labels = dict([label.split("=")])
            self.configs = await NacosConfigService.create_config_service(settings)
        return self.configs

    async def config_get(self, o):
        client = await self.config_client()
        return {"text": await client.get_config(ConfigParam(data_id=o["dataId"], group=o["group"]))}

    async def config_publish(self, o):
        client = await self.config_client()
        return self.done(await client.publish_config(ConfigParam(
            data_id=o["dataId"], group=o["group"], content=o["content"], cas_md5=o.get("casMd5", ""))))

    async def config_remove(self, o):
        client = await self.config_client()
        return self.done(await client.remove_config(ConfigParam(data_id=o["dataId"], group=o["group"])))

    async def config_listen(self, o):
        async def told(_tenant, _group, _data_id, content):
            write({"dataId": o["dataId"], "text": content})

        client = await self.config_client()
        await client.add_listener(o["dataId"], o["group"], told)
        return {}

    @staticmethod
    def done(ok):
        return {} if ok else {"error": "the SDK answered " + repr(ok)}


async def main():
    driver = Driver(*sys.argv[1:4])
    await driver.connect()
    write({"ready": "nacos-sdk-python " + importlib.metadata.version("nacos-sdk-python")})
    loop = asyncio.get_running_loop()
    while text := await loop.run_in_executor(None, sys.stdin.readline):
        o = json.loads(text)
        try:
            answer = await getattr(driver, o["op"])(o)
        except Exception as e:
            answer = {"error": repr(e)}
        write({"id": o["id"], **answer})


asyncio.run(main())
