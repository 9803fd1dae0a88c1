"""The steps that stop providers with the manual's preStop hook."""

import logging
import time

from controlplane import kubectl, until
from outages import NOTICE_SECONDS
from shop import JAVA, NAMESPACE, Shop

log = logging.getLogger("providers")


def roll(shop: Shop) -> None:
    """A rolling update replaces all providers."""
    before = shop.providers()
    kubectl("-n", NAMESPACE, "rollout", "restart", "deployment/provider")
    shop.await_providers()
    assert not set(before) & set(shop.providers())
    assert "FailedPreStopHook" not in kubectl("-n", NAMESPACE, "get", "events")
    time.sleep(NOTICE_SECONDS)


def kill(shop: Shop) -> None:
    """A provider that ignores SIGTERM stays drained until it is killed. The next pod at its address gets calls."""
    address = shop.start("deaf", f"{JAVA}; exit")  # the shell does not pass the signal on
    shop.await_offered(address)
    deleted = time.monotonic()
    kubectl("-n", NAMESPACE, "delete", "pod", "deaf", "--wait=false")
    until("the provider is drained", lambda: address not in shop.offered())
    while kubectl("-n", NAMESPACE, "get", "pod", "deaf", "--ignore-not-found"):
        assert address not in shop.offered(), f"the drain has ended after {time.monotonic() - deleted:.0f} s"
        assert time.monotonic() - deleted < 600, "the pod does not end"
        time.sleep(1)
    killed = time.monotonic() - deleted
    assert killed > shop.hook["terminationGracePeriodSeconds"] - 5, "the provider has not ignored SIGTERM"

    shop.release.lab.nodes[1].reuse_address(address)
    assert shop.start("heir", f"exec {JAVA}") == address
    ready = time.monotonic() - deleted
    offered = shop.await_offered(address) - deleted
    log.info(
        "the pod was gone after %.0f s; the next was ready after %.0f s, and offered after %.0f s",
        killed,
        ready,
        offered,
    )
    kubectl("-n", NAMESPACE, "delete", "pod", "heir")
