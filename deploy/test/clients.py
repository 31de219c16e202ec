"""The demo in Godot, and the page /play in Chromium. Each runs on a player's machine, and takes commands over TCP.

If MARCHLAND_PICTURES names a folder, it gets screenshots. Godot then needs a display, such as that of xvfb-run."""

import contextlib
import itertools
import json
import math
import os
import re
import shutil
import socket
import subprocess

import pytest
from conftest import HERE, PATIENCE_S, ROOT, eventually

GODOT = os.environ.get("MARCHLAND_GODOT")
PICTURES = os.environ.get("MARCHLAND_PICTURES")
# Not the bridge: Chromium aborts its requests when its machine gets a new network interface.
MACHINE = "10.0.0.100"
MOVES_PER_LEG = 8


def inherited(*names):
    return {name: os.environ[name] for name in names if name in os.environ}


class Client:
    """A program that can be started many times. Its player has one character, named like the account."""

    def __init__(self, site, name, line, env):
        self.site, self.name, self.line, self.env = site, name, line, site.env | env
        self.keys = itertools.cycle("dsaw")

    def __enter__(self):
        with socket.create_server((HERE, 0)) as server:
            server.settimeout(PATIENCE_S)
            line = f"{self.site.machine(MACHINE)} {self.line} {HERE} {server.getsockname()[1]}"
            self.process = self.site.start(self.name, line, env=self.env)
            with server.accept()[0] as connection:
                connection.settimeout(PATIENCE_S)
                self.stream = connection.makefile("rw")
        return self

    def __exit__(self, failure, *_):
        self.stream.close()
        # Even after a failure, so that Chromium removes its profile.
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(PATIENCE_S)
        if not failure:
            assert self.process.returncode == 0
            assert "SCRIPT ERROR" not in (self.site.folder / f"{self.name}.log").read_text()

    def call(self, *words):
        """Fails in a way that `eventually` does not retry."""
        print(json.dumps(words), file=self.stream, flush=True)
        try:
            return json.loads(self.stream.readline())
        except (OSError, ValueError) as error:
            pytest.fail(f"{self.name} did not answer {words}: {error}")

    def enter(self, origin, is_new):
        assert self.call("open", origin) == ""
        assert self.call("enter", self.name, f"the password of {self.name}", is_new) == ""

    def state(self):
        """`place` is the server's, in metres. It is final if `is_settled`."""
        return self.call("state")

    def until(self, condition):
        def check():
            state = self.state()
            assert state["is_playing"] and condition(state), f"{self.name}: {state}"
            return state

        return eventually(check)

    def place(self):
        return self.until(lambda state: state["is_settled"])["place"]

    def walk(self):
        """Walks for at least a metre. It turns if a wall is in the way."""
        start = self.place()
        for key in itertools.islice(self.keys, 4):
            last = self.state()["applied"] + MOVES_PER_LEG
            self.call("key", key, True)
            self.until(lambda state: state["applied"] >= last)
            self.call("key", key, False)
            if math.dist(start, self.place()) >= 1:
                return
        pytest.fail(f"{self.name} cannot walk away from {start}")

    def picture(self, title):
        if PICTURES:
            self.call("picture", f"{PICTURES}/{type(self).__name__.lower()}-{title}.png")


class Godot(Client):
    def __init__(self, site, name):
        source, self.project = ROOT / "clients/godot", site.folder / "godot"
        shutil.copytree(source, self.project, ignore=shutil.ignore_patterns(".godot", "test"))
        shutil.copy(ROOT / "deploy/test/player.gd", self.project)
        site.run(f"{GODOT} --headless --path godot --import")
        # The game sets no `tls_options`, as with a public authority.
        bundle = '[network]\ntls/certificate_bundle_override="res://roots.crt"\n'
        (self.project / "override.cfg").write_text((source / "test/strict.cfg").read_text() + bundle)
        display = "--rendering-driver opengl3 --audio-driver Dummy" if PICTURES else "--headless"
        line = f"{GODOT} {display} --path godot -s player.gd --"
        super().__init__(site, name, line, inherited("DISPLAY", "XAUTHORITY"))

    def trust(self, roots):
        """From the next start on."""
        shutil.copy(roots, self.project / "roots.crt")


class Chromium(Client):
    def __init__(self, site, name):
        env = inherited("NODE_PATH", "MARCHLAND_PLAYWRIGHT", "MARCHLAND_CHROMIUM")
        super().__init__(site, name, f"node {ROOT}/deploy/test/browser.mjs", env)

    def trust(self, roots):
        """From the next start on. This is the user's own store of authorities."""
        self.site.run("rm -rf .pki; mkdir -p .pki/nssdb; certutil -d sql:.pki/nssdb -N --empty-password")
        for number, root in enumerate(re.findall("-+BEGIN.*?END CERTIFICATE-+", roots.read_text(), re.S)):
            self.site.run(f"certutil -d sql:.pki/nssdb -A -a -n root-{number} -t C,,", input=root)
