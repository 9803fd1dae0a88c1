"""Runs the Helm chart on a real control plane. `make test-kubernetes` calls it in namespaces of its own."""

import argparse
import logging
import os
import shutil
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

import controlplane
import node
import steps
from release import Release

log = logging.getLogger("test")

CHART = Path(__file__).resolve().parents[2] / "deploy/helm/rollcall"

STEPS: dict[str, Callable[[Release], None]] = {
    "upgrade": steps.upgrade,
    "wrong-setting": steps.wrong_setting,
    "scale": steps.scale,
    "rotate-secret": steps.rotate_secret,
    "lose-one-volume": steps.lose_one_volume,
    "lose-two-volumes": steps.lose_two_volumes,
    "lose-all-volumes": steps.lose_all_volumes,
}
# This step begins with the last release, and returns to it after the other steps.
RELEASED = "released"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="has the binaries current, next and released, and released-chart")
    parser.add_argument("steps", nargs="*", help=f"any of {', '.join([RELEASED, *STEPS])}; by default all")
    args = parser.parse_args()
    chosen = args.steps or [RELEASED, *STEPS]
    unknown = set(chosen) - {RELEASED, *STEPS}
    if unknown:
        parser.error(f"unknown steps: {', '.join(sorted(unknown))}")
    missing = [program for program in controlplane.PROGRAMS if not shutil.which(program)]
    if missing:
        sys.exit(f"not in PATH: {', '.join(missing)}; see test/kubernetes/README.md")
    if os.getpid() != 1:
        sys.exit("this program changes the network and the mounts; run it with `make test-kubernetes`")

    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s: %(message)s", datefmt="%T")
    folder = args.folder.resolve()
    lab = start_lab(folder)
    run_steps(Release(lab, folder / "current", CHART), folder / "released-chart", chosen)
    log.info("all steps have passed")


def start_lab(folder: Path) -> Path:
    """Starts the control plane and the node, and returns the folder with their state."""
    lab = folder / "lab"
    shutil.rmtree(lab, ignore_errors=True)
    (lab / "logs").mkdir(parents=True)
    log.info("the logs are in %s", lab / "logs")
    # Proxies and settings of the caller do not apply in the lab.
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith(("ROLLCALL_", "HELM_", "XDG_")):
            del os.environ[name]
    os.environ["HOME"] = str(lab)
    controlplane.start(lab)
    images = {tag: folder / tag for tag in ("released", "current", "next")}
    threading.Thread(target=node.run_pods, args=(lab, images), daemon=True).start()
    return lab


def run_steps(release: Release, released_chart: Path, chosen: list[str]) -> None:
    log.info("== install")
    if RELEASED in chosen:
        release.install(released_chart, "image.tag=released")
    else:
        release.install(CHART, "image.tag=current")
    release.rollcall("config", "publish", "app.yaml", stdin="pool: 10")
    steps.await_backup(release)
    before_upgrade = time.strftime("%FT%TZ", time.gmtime(time.time() + 1))
    if RELEASED in chosen:
        log.info("== upgrade the last release")
        steps.upgrade_release(release)
    for name, step in STEPS.items():
        if name in chosen:
            log.info("== %s", name)
            step(release)
    if RELEASED in chosen:
        log.info("== go back to the last release")
        steps.go_back(release, released_chart, before_upgrade)


if __name__ == "__main__":
    main()
