"""Builds the images that the test needs besides Rollcall's from files of this machine, so that nothing is pulled."""

import hashlib
import io
import json
import platform
import re
import shutil
import subprocess
import tarfile
from pathlib import Path

from controlplane import ROOT

GREETER = "lab/greeter:1"


def pause(folder: Path, program: Path) -> Path:
    """Writes the image of the pods' sandboxes."""
    return write(folder / "pause.tar", "lab/pause:1", {"/pause": program}, ["/pause"])


def greeter(folder: Path) -> Path:
    """Writes an image with Java, the Spring Cloud example, and the programs that the preStop hook needs."""
    java_home = find("java").parents[1]
    files = {f"/bin/{name}": find(name) for name in ("sh", "curl", "date", "sleep")}
    runtime = [path for part in ("lib", "conf") for path in (java_home / part).rglob("*") if path.is_file()]
    libraries = [path for path in runtime if path.suffix == ".so"]
    needs = subprocess.run(["ldd", *files.values(), *libraries], capture_output=True, text=True).stdout
    files |= {
        path: Path(path) for path in re.findall(r"(/\S+) \(0x", needs) if not Path(path).is_relative_to(java_home)
    }
    files |= {f"/java/{path.relative_to(java_home)}": path for path in [find("java"), *runtime]}
    files["/greeter.jar"] = ROOT / "examples/spring-cloud/target/greeter.jar"
    return write(folder / "greeter.tar", GREETER, files, ["/java/bin/java"])


def find(program: str) -> Path:
    return Path(shutil.which(program) or program).resolve(strict=True)


def write(archive: Path, name: str, files: dict[str, Path], entry_point: list[str]) -> Path:
    """Writes an image with one layer in the format of `docker save`. files maps paths in the image to their sources."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for path, source in files.items():
            add(tar, path.lstrip("/"), source.read_bytes())
    config = {
        "os": "linux",
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()],
        "config": {"User": "65532:65532", "Env": ["PATH=/bin:/java/bin"], "Entrypoint": entry_point},
        "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer.getvalue()).hexdigest()]},
    }
    manifest = [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]
    with tarfile.open(archive, "w") as tar:
        add(tar, "layer.tar", layer.getvalue())
        add(tar, "config.json", json.dumps(config).encode())
        add(tar, "manifest.json", json.dumps(manifest).encode())
    return archive


def add(tar: tarfile.TarFile, path: str, content: bytes) -> None:
    entry = tarfile.TarInfo(path)
    entry.size = len(content)
    entry.mode = 0o755
    tar.addfile(entry, io.BytesIO(content))
