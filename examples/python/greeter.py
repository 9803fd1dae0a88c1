"""A service that registers itself, and takes its greeting from a configuration."""

import argparse
import asyncio
import json
import os
import random
import signal

from aiohttp import ClientSession, web
from v2.nacos import (
    ClientConfig,
    ClientConfigBuilder,
    ConfigParam,
    ListInstanceParam,
    NacosConfigService,
    NacosNamingService,
    RegisterInstanceParam,
)

SERVICE = "greeter"
GROUP = "DEFAULT_GROUP"
DATA_ID = "greeter.json"
IP = "127.0.0.1"


def client_config() -> ClientConfig:
    """Returns the servers, the namespace and the login that the environment names."""
    return (
        ClientConfigBuilder()
        .server_address(os.environ.get("ROLLCALL_SERVER", "127.0.0.1:8848"))
        .namespace_id(os.environ.get("ROLLCALL_NAMESPACE", "public"))
        .username(os.environ.get("ROLLCALL_USER"))
        .password(os.environ.get("ROLLCALL_PASSWORD"))
        .load_cache_at_start(False)
        .build()
    )


class Greeter:
    def __init__(self, naming: NacosNamingService, content: str) -> None:
        self.naming = naming
        self.text: str = json.loads(content)["greeting"]

    async def changed(self, _namespace: str, _group: str, _data_id: str, content: str) -> None:
        """Takes the greeting from a new version. A deleted or invalid one changes nothing."""
        try:
            self.text = json.loads(content)["greeting"]
        except (ValueError, KeyError, TypeError) as error:
            print(f"ignoring this version of {DATA_ID}: {error!r}", flush=True)

    async def greeting(self, _request: web.Request) -> web.Response:
        return web.Response(text=f"{self.text}\n")

    async def call(self, _request: web.Request) -> web.Response:
        """Finds an instance of the service in the registry, and calls it."""
        instances = await self.naming.list_instances(ListInstanceParam(service_name=SERVICE, healthy_only=True))
        if not instances:
            raise web.HTTPBadGateway(text=f"{SERVICE} has no instances\n")
        chosen = random.choice(instances)
        async with ClientSession() as session, session.get(f"http://{chosen.ip}:{chosen.port}/greeting") as answer:
            return web.Response(status=answer.status, text=await answer.text())


async def serve(port: int) -> None:
    stop = asyncio.Event()
    for number in signal.SIGINT, signal.SIGTERM:
        asyncio.get_running_loop().add_signal_handler(number, stop.set)

    configs = await NacosConfigService.create_config_service(client_config())
    content = await configs.get_config(ConfigParam(data_id=DATA_ID, group=GROUP))
    if not content:
        await configs.shutdown()
        raise SystemExit(f"publish {DATA_ID} first")
    naming = await NacosNamingService.create_naming_service(client_config())
    greeter = Greeter(naming, content)
    await configs.add_listener(DATA_ID, GROUP, greeter.changed)

    app = web.Application()
    app.add_routes([web.get("/greeting", greeter.greeting), web.get("/call", greeter.call)])
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, IP, port).start()
    port = runner.addresses[0][1]
    await naming.register_instance(RegisterInstanceParam(service_name=SERVICE, ip=IP, port=port))
    print(f"listening on http://{IP}:{port}", flush=True)

    await stop.wait()
    await naming.shutdown()  # The server removes the instance when the connection closes.
    await configs.shutdown()
    await runner.cleanup()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=0, help="the port to serve at; by default any free one")
    asyncio.run(serve(parser.parse_args().port))
