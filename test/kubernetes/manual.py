"""Runs the commands of the manual as it prints them."""

import logging
import re
from pathlib import Path

from controlplane import ROOT, run

log = logging.getLogger("manual")


def block(page: str, part: str) -> str:
    """Returns the first code block of a page that contains a text."""
    blocks: list[str] = re.findall(r"(?s)```\w+\n(.*?)```", (ROOT / "docs" / page).read_text())
    found = [text for text in blocks if part in text]
    assert found, f"{page} has no code block with {part!r}"
    return found[0]


def paste(folder: Path, commands: str, **placeholders: str) -> str:
    """Runs commands in a folder, and returns their output. The keywords fill in placeholders, such as ID."""
    for name, value in placeholders.items():
        commands = re.sub(rf"\b{name}\b", value, commands)
    log.info("$ %s", commands.strip())
    return run("env", f"--chdir={folder}", "bash", "-c", commands)
