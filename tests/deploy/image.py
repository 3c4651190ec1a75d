"""Builds deploy/Dockerfile with buildah, and runs commands in the image as a container engine would."""
import functools
import json
import os
import pathlib

import sandbox
from sandbox import Root

DOCKERFILE = sandbox.CHECKOUT / "deploy/Dockerfile"


def buildah(*arguments):
    """Returns its output. Its images are private to this run."""
    store = sandbox.WORK / "buildah"
    return sandbox.run("buildah", "--root", store / "images", "--runroot", store / "run", "--storage-driver=overlay",
                       *arguments, env={**os.environ, "TMPDIR": str(sandbox.WORK)}).stdout.strip()


@functools.cache
def create_base_images():
    """This machine's micromamba and a minimal Debian 12 take the names of the Dockerfile's images, so that no
    registry is needed."""
    container = buildah("from", "scratch")
    buildah("add", container, sandbox.micromamba(), "/bin/micromamba")
    buildah("commit", "--rm", container, "docker.io/mambaorg/micromamba:2")
    container = buildah("from", "scratch")
    buildah("add", container, *sandbox.debian(), "/")
    buildah("config", "--env", f"PATH={sandbox.PATH}", container)
    buildah("commit", "--rm", container, "debian:12-slim")


class Image:
    """`layers` has its files, and `config` its settings, with the names of the OCI image format."""

    def __init__(self, context, *options):
        create_base_images()
        self.name = f"ouro-{next(sandbox.SERIAL)}"
        buildah("build", "--isolation=chroot", "--pull-never", "--format=docker", "--file", DOCKERFILE,
                "--tag", self.name, *options, context)
        self.config = json.loads(buildah("inspect", "--type=image", self.name))["OCIv1"]["config"]
        self.layers = [pathlib.Path(buildah("mount", buildah("from", "--pull-never", self.name)))]


@functools.cache
def image():
    return Image(sandbox.build_packages(), f"--build-arg=PACKAGE={sandbox.deb().name}")


class Container:
    """The image, read-only, with volumes: (directory, mount point, whether read-only)."""

    def __init__(self, host, volumes=(), environment=None, user=None):
        self.root = Root(image().layers, host)
        self.environment = {**dict(pair.split("=", 1) for pair in image().config["Env"]), **(environment or {})}
        self.user = user or image().config["User"]
        for directory, target, read_only in volumes:
            self.root.mount(directory, target, read_only)
        self.root.make_read_only()

    def command(self, arguments=None, entrypoint=None):
        config = image().config
        line = (entrypoint or config["Entrypoint"]) + (arguments or ([] if entrypoint else config["Cmd"]))
        return self.root.command(line, self.user, config["WorkingDir"], self.environment)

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
