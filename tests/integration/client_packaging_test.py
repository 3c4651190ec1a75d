#!/usr/bin/env python3
"""The ways to get a client without installing Ouro: a Meson subproject, a wheel, an npm archive, a git URL."""
import json
import re
import shutil
import sys

from cluster import main
from example_programs import ROOT, ExampleNode, ExamplePrograms, documented, run

PYTHON = sys.executable  # it has pip and setuptools, so no package index is needed
OFFLINE = ["--no-index", "--no-deps", "--no-build-isolation"]


def copy_checkout(destination, *paths):
    """Copies the files that git tracks or would track: all, or those under `paths`."""
    for name in run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *paths,
                    cwd=ROOT).split("\0"):
        if (ROOT / name).is_file():
            (destination / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, destination / name)
    return destination


def git_url(folder):
    """Makes the folder a repository."""
    for command in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.com",
                                             "commit", "-m", "test"]):
        run("git", *command, cwd=folder)
    return f"git+{folder.as_uri()}"


class Subproject(ExamplePrograms, ExampleNode):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        copy_checkout(cls.project / "subprojects" / "ouro")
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
        return copy_checkout(self.folder / name, "clients/python")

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
        self.install_and_use("from_git", git_url(self.checkout("repository")) + "#subdirectory=clients/python")


class TypeScript(ExampleNode):
    PROGRAM = re.compile(r"^```([jt]s)\n(.*?)^```\n(?:```output\n(.*?)^```)?", re.M | re.S)

    def install_and_use(self, name, requirement):
        """Runs every program of the manual's page in a new project."""
        project = self.folder / name
        project.mkdir()
        versions = json.loads((ROOT / "clients/typescript/package.json").read_text())["devDependencies"]
        others = {each: versions[each] for each in ("typescript", "@types/node", "keyv", "express", "express-session")}
        (project / "package.json").write_text(json.dumps({"type": "module", "dependencies": others}))
        run("npm", "install", "--no-audit", "--prefer-offline", requirement, cwd=project)
        programs = self.PROGRAM.findall((ROOT / "docs/using/typescript.md").read_text())
        self.assertEqual({language for language, _, _ in programs}, {"js", "ts"})
        for number, (language, source, _) in enumerate(programs):
            (project / f"{number}.{language}").write_text(source)
        run(project / "node_modules/.bin/tsc", "--strict", "--module", "nodenext", "--target", "es2022",
            "--types", "node", *project.glob("*.ts"), cwd=project)
        for number, (_, _, output) in enumerate(programs):
            self.assertEqual(run("node", f"{number}.js", self.address, cwd=project, FORCE_COLOR="0"), output)

    def test_from_npm_pack(self):
        source = copy_checkout(self.folder / "source", "clients/typescript") / "clients/typescript"
        run("npm", "ci", "--prefer-offline", "--ignore-scripts", cwd=source)
        run("npm", "pack", cwd=source)
        archive, = source.glob("ouro-client-*.tgz")
        self.install_and_use("from_archive", archive)

    def test_from_a_git_url(self):
        self.install_and_use("from_git", git_url(copy_checkout(self.folder / "repository")))


if __name__ == "__main__":
    main()
