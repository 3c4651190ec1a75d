#!/usr/bin/env python3
"""The ways to get a client without installing Ouro: a Meson subproject, a wheel, a git URL, generated code."""
import json
import shutil

from cluster import main
from example_programs import ROOT, ExampleNode, ExamplePrograms, documented, run

PYTHON = "/usr/bin/python3"  # it has the distribution's pip and setuptools, so no package index is needed
OFFLINE = ["--no-index", "--no-deps", "--no-build-isolation"]


class Subproject(ExamplePrograms, ExampleNode):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name in run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", cwd=ROOT).split("\0"):
            if (ROOT / name).is_file():
                copy = cls.project / "subprojects" / "ouro" / name
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(ROOT / name, copy)
        run("meson", "setup", "build", "--force-fallback-for=ouro", "-Dunity=on", "-Dunity_size=8", "-Ddebug=false",
            cwd=cls.project)
        run("ninja", "-C", "build", "-j2", cwd=cls.project)

    def introspect(self, what):
        return json.loads(run("meson", "introspect", "build", what, cwd=self.project))

    def test_it_adds_no_server_no_tests_and_nothing_to_install(self):
        ours = [target for target in self.introspect("--targets") if target["subproject"]]
        self.assertCountEqual([target["name"] for target in ours],
                              ["base", "hash_avx2", "engine", "runtime_url", "net_client", "net_disk",
                               "ouro-client", "ouro-engine"])
        self.assertEqual([target["name"] for target in ours if target["build_by_default"]], ["base"])
        self.assertEqual((self.introspect("--tests"), self.introspect("--installed")), ([], {}))
        looked_for = {dependency["name"] for dependency in self.introspect("--dependencies")}
        self.assertIn("libcurl", looked_for)
        self.assertFalse(looked_for & {"catch2", "catch2-with-main", "protobuf-lite", "spdlog", "CLI11"})


class Python(ExampleNode):
    def checkout(self, name):
        shutil.copytree(ROOT / "clients", self.folder / name / "clients")
        return self.folder / name

    def install_and_use(self, name, requirement):
        target = self.folder / name
        run(PYTHON, "-m", "pip", "install", *OFFLINE, "--target", target, requirement)
        program = self.folder / f"{name}_user.py"
        program.write_text(documented("python")[0])
        self.node.delete("visits", "users")
        self.assertEqual(run(PYTHON, program, self.address, PYTHONPATH=str(target)), documented("output")[0])
        run("mypy", "--strict", "--cache-dir", self.folder / "mypy", program, cwd=self.folder, PYTHONPATH=str(target))

    def test_from_a_wheel(self):
        run(PYTHON, "-m", "pip", "wheel", *OFFLINE, "./clients/python", cwd=self.checkout("source"))
        wheel, = (self.folder / "source").glob("ouro_client-*.whl")
        self.assertIn(f"version: '{wheel.name.split('-')[1]}'", (ROOT / "meson.build").read_text())
        self.install_and_use("from_wheel", wheel)

    def test_from_a_git_url(self):
        repository = self.checkout("repository")
        for command in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.com",
                                                 "commit", "-m", "test"]):
            run("git", *command, cwd=repository)
        self.install_and_use("from_git", f"git+{repository.as_uri()}#subdirectory=clients/python")


class TypeScript(ExampleNode):
    def test_a_client_generated_from_what_a_node_serves_compiles_and_runs(self):
        folder = self.project / "typescript"
        run("npm", "ci", cwd=folder)
        run("npm", "run", "generate", f"http://{self.address}/openapi.json", cwd=folder)
        self.assertEqual(run("npm", "start", "--silent", f"http://{self.address}", cwd=folder),
                         "transferred: true\nts/ann 70\nts/bob 30\n")


if __name__ == "__main__":
    main()
