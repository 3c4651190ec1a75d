"""An nginx on loopback, in front of a node."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import cluster

PROGRAM = shutil.which("nginx", path=os.environ.get("PATH", "") + ":/usr/sbin")
required = unittest.skipUnless(PROGRAM, "nginx is not installed")


def start(add_cleanup, directives):
    """Serves one `server` block with these directives, and returns its address as a Node."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="ouro-test-"))
    add_cleanup(shutil.rmtree, directory, ignore_errors=True)
    proxy = cluster.Node("nginx", "127.0.0.1", cluster.free_ports(1))
    temporary = " ".join(f"{kind}_temp_path {directory}/t;"
                         for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (directory / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid {directory}/nginx.pid; events {{}}
        http {{ access_log off; {temporary} server {{ listen 127.0.0.1:{proxy.port}; {directives} }} }}""")
    process = subprocess.Popen([PROGRAM, "-e", directory / "nginx.log", "-c", directory / "nginx.conf"])
    add_cleanup(process.wait)
    add_cleanup(process.kill)
    cluster.wait_until((directory / "nginx.pid").exists, 30, "nginx listens")
    return proxy
