"""Stands in for a container engine: builds the last stage of deploy/Dockerfile, and runs commands in the result."""
import functools
import json
import os
import re

import sandbox
from sandbox import Root


class Image:
    """Executes the stage's instructions in a minimal Debian 12. The first stage is replaced by scripts/package."""

    def __init__(self):
        text = re.sub(r"^#.*\n|\\\n", "", (sandbox.CHECKOUT / "deploy/Dockerfile").read_text(), flags=re.M)
        self.environment, self.settings = {}, {}
        root = Root(sandbox.debian())
        for line in filter(None, text.split("\nFROM debian:12-slim\n")[1].splitlines()):
            instruction, rest = line.split(maxsplit=1)
            if instruction == "RUN":
                target, script = re.fullmatch(r"--mount=from=build,source=/packages,target=(\S+)(.*)", rest).groups()
                root.mount(sandbox.build_packages(), target, read_only=True)
                sandbox.run(*root.command(["sh", "-c", script]))
            elif instruction == "ENV":
                self.environment.update([rest.split("=", 1)])
            elif instruction in ("USER", "WORKDIR", "EXPOSE", "ENTRYPOINT", "CMD"):
                self.settings[instruction] = json.loads(rest) if rest.startswith("[") else rest
            else:
                raise AssertionError(f"{instruction} is not emulated")
        self.layers = root.freeze()


@functools.cache
def image():
    return Image()


class Container:
    """The image, read-only, with volumes: (directory, mount point, whether read-only)."""

    def __init__(self, host, volumes=(), environment=None, user=None):
        self.root = Root(image().layers, host)
        self.environment = {**image().environment, **(environment or {})}
        self.user = user or image().settings["USER"]
        for directory, target, read_only in volumes:
            self.root.mount(directory, target, read_only)
        self.root.make_read_only()

    def command(self, arguments=None, entrypoint=None):
        settings = image().settings
        line = (entrypoint or settings["ENTRYPOINT"]) + (arguments or ([] if entrypoint else settings["CMD"]))
        return self.root.command(line, self.user, settings["WORKDIR"], self.environment)

    def run(self, arguments=None, entrypoint=None, check=True):
        return sandbox.run(*self.command(arguments, entrypoint), check=check)


def docker_volume(target):
    """A new named volume. Like Docker's, it has the owner and mode of the image's directory at `target`."""
    volume = sandbox.new_directory("volume")
    for layer in image().layers:
        if (original := layer / target.lstrip("/")).exists():
            os.chown(volume, original.stat().st_uid, original.stat().st_gid)
            volume.chmod(original.stat().st_mode)
            break
    return volume
