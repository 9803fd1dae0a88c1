"""Runs the Helm chart on three real nodes. `make test-kubernetes` builds what it needs, and calls it."""

import argparse
import logging
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

import machine
import outages
import providers
import steps
import volumes
from clients import Calls
from controlplane import until
from lab import Lab
from release import CHART, Release
from shop import Shop

log = logging.getLogger("test")

STEPS: dict[str, Callable[[Release], None]] = {
    "upgrade": steps.upgrade,
    "operate": steps.operate,
    "wrong-setting": steps.wrong_setting,
    "member-down": outages.member_down,
    "repair-by-upgrade": outages.repair_by_upgrade,
    "scale": steps.scale,
    "rotate-secret": steps.rotate_secret,
    "power-cut": outages.power_cut,
    "lose-one-volume": volumes.lose_one_volume,
    "lose-two-volumes": volumes.lose_two_volumes,
    "wrong-pod": volumes.wrong_pod,
    "roll-back-recovery": volumes.roll_back_recovery,
    "lose-three-of-five": volumes.lose_three_of_five,
    "lose-one-node": volumes.lose_one_node,
    "lose-two-nodes": volumes.lose_two_nodes,
    "lose-all-volumes": volumes.lose_all_volumes,
}
PROVIDER_STEPS: dict[str, Callable[[Shop], None]] = {"roll-providers": providers.roll, "kill-provider": providers.kill}
# This step begins with the last release, and returns to it after the other steps.
RELEASED = "released"
NAMES = [RELEASED, *PROVIDER_STEPS, *STEPS]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="has what scripts/test-kubernetes.sh has built")
    parser.add_argument("steps", nargs="*", help=f"any of {', '.join(NAMES)}; by default all")
    parser.add_argument("--group", type=Path, action="append", help=argparse.SUPPRESS)
    args = parser.parse_args()
    unknown = set(args.steps) - set(NAMES)
    if unknown:
        parser.error(f"unknown steps: {', '.join(sorted(unknown))}")
    if not args.group:
        sys.exit(run_isolated(args.folder))
    if os.getpid() != 1:
        sys.exit("this program changes the network and the mounts; run it with `make test-kubernetes`")

    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s: %(message)s", datefmt="%T")
    run_steps(Release(Lab(args.folder.resolve(), args.group)), args.steps or NAMES)
    log.info("all steps have passed")


def run_isolated(folder: Path) -> int:
    """Runs this program again in namespaces of its own, and then removes everything but the logs."""
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    shutil.rmtree(folder / "lab", ignore_errors=True)
    try:
        with machine.own_groups() as groups:
            return subprocess.call([*machine.ISOLATE, *sys.orig_argv, *(f"--group={group}" for group in groups)])
    finally:
        shutil.rmtree(folder / "lab/state", ignore_errors=True)


def run_steps(release: Release, chosen: list[str]) -> None:
    log.info("== install")
    released_chart = release.lab.work / "released-chart"
    if RELEASED in chosen:
        release.install(released_chart, "image.tag=released")
    else:
        release.install(CHART, "image.tag=current")
    release.rollcall("config", "publish", "app.yaml", stdin="pool: 10")
    shop = Shop(release)
    until("a call succeeds", Calls(shop.caller).call)
    steps.await_backup(release)
    before_upgrade = time.strftime("%FT%TZ", time.gmtime(time.time() + 1))

    plan = [
        (RELEASED, partial(steps.upgrade_release, release)),
        *((name, partial(step, shop)) for name, step in PROVIDER_STEPS.items()),
        *((name, partial(step, release)) for name, step in STEPS.items()),
        (RELEASED, partial(steps.go_back, release, released_chart, before_upgrade)),
    ]
    for name, action in plan:
        if name in chosen:
            log.info("== %s", name)
            with Calls(shop.caller) as calls:
                action()
            assert not calls.failures(), calls.failures()


if __name__ == "__main__":
    main()
