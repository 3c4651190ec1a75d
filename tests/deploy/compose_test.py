#!/usr/bin/env python3
"""Runs the services of deploy/compose.yaml without Docker, each node in a network namespace of its own."""
import graphlib
import json
import re
import shlex
import shutil
import unittest

import sandbox
from image import Container, Image, docker_volume
from sandbox import Host


def read_services():
    """The services as Compose understands them. It validates the file, and contacts no engine for that."""
    text = Host().run("docker-compose", "--profile", "cli", "config", "--format", "json",
                      cwd=sandbox.CHECKOUT / "deploy").stdout
    return json.loads(text.replace("$$", "$"))["services"]


class Compose(unittest.TestCase):
    def setUp(self):
        self.services, self.volumes, self.running = read_services(), {}, {}
        switch = sandbox.Switch()
        self.hosts = {name: Host() if service.get("network_mode") == "none" else switch.connect(number)
                      for number, (name, service) in enumerate(self.services.items(), 1)}
        switch.publish((name, host) for name, host in self.hosts.items() if host.address)
        self.addCleanup(self.down)

    def container(self, name):
        mounts = []
        for volume in self.services[name]["volumes"]:
            if volume["source"] not in self.volumes:
                self.volumes[volume["source"]] = docker_volume(volume["target"])
            mounts.append((self.volumes[volume["source"]], volume["target"], volume.get("read_only", False)))
        return Container(self.hosts[name], mounts, self.services[name].get("environment"))

    def up(self):
        order = {name: service.get("depends_on", {}) for name, service in self.services.items()
                 if "profiles" not in service}
        for name in graphlib.TopologicalSorter(order).static_order():
            service, container = self.services[name], self.container(name)
            command = container.command(service["command"], service["entrypoint"])
            if "restart" in service:
                self.running[name] = container, sandbox.Process(command)
            else:
                sandbox.run(*command)
        for name, (container, process) in self.running.items():
            check = self.services[name]["healthcheck"]["test"][1:]
            sandbox.wait_until(lambda: container.run(entrypoint=check, check=False).returncode == 0, process.output)

    def down(self):
        while self.running:
            name, (container, process) = self.running.popitem()
            self.assertEqual(process.stop(), 0, process.output())
            check = self.services[name]["healthcheck"]["test"][1:]
            self.assertNotEqual(container.run(entrypoint=check, check=False).returncode, 0)

    def test_the_cluster_is_secure_and_keeps_its_data_with_renewed_certificates(self):
        self.up()
        self.assertEqual(len(self.running), 3)
        cli = self.container("cli")
        documented = sandbox.code_blocks("containers.md", "Docker Compose")[0]
        for arguments in re.findall(r"^docker compose run --rm cli (.*)", documented, re.M):
            cli.run(shlex.split(arguments))

        node = self.running["n1"][0]
        anonymous = ["get", "cities", "faro", "--node=https://localhost:7070", "--ca-file=/etc/ouro/security/ca.crt"]
        self.assertEqual(node.run(anonymous, check=False).returncode, 7)
        self.assertEqual(sorted(file.name for file in self.volumes["n1-keys"].iterdir()),
                         ["admin.token.digest", "ca.crt", "master.key", "node.crt", "node.key"])

        key = (self.volumes["n1-keys"] / "node.key").read_text()
        self.down()
        self.up()
        self.assertNotEqual((self.volumes["n1-keys"] / "node.key").read_text(), key)
        self.assertEqual(cli.run(["get", "cities", "faro"]).stdout.strip(), "PT")
        cli.run(["put", "cities", "porto", "PT"])

    def test_the_image_alone_serves_only_its_loopback_address(self):
        container = Container(self.hosts["n1"], [(docker_volume("/var/lib/ouro"), "/var/lib/ouro", False)])
        process = sandbox.Process(container.command())
        self.addCleanup(process.stop)
        probe = ["api", "GET", "/readyz", "--timeout=2s"]
        sandbox.wait_until(lambda: container.run(probe, check=False).returncode == 0, process.output)
        outside = Container(self.hosts["n2"]).run([*probe, f"--node={self.hosts['n1'].address}:7070"], check=False)
        self.assertNotEqual(outside.returncode, 0)


class Dockerfile(unittest.TestCase):
    def test_by_default_it_packages_the_source_without_builds_and_keys(self):
        # scripts/package is replaced, so that nothing is compiled.
        context = sandbox.new_directory("context")
        shutil.copy(sandbox.CHECKOUT / ".dockerignore", context)
        files = {"scripts/package": '#!/bin/sh\nmkdir "$2" && find . -type f > "$2/sources"\n', "src/main.cpp": "",
                 "build/ouro": "", "ouro-security/ca.crt": "", "deploy/master.key": "", "deploy/admin.token": ""}
        for name, text in files.items():
            (context / name).parent.mkdir(exist_ok=True)
            (context / name).write_text(text)
        (context / "scripts/package").chmod(0o755)
        (root,) = Image(context, "--target=build").layers
        self.assertEqual(sorted((root / "packages/sources").read_text().split()),
                         ["./.dockerignore", "./scripts/package", "./src/main.cpp"])


if __name__ == "__main__":
    sandbox.main()
