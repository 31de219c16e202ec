"""Uses Marchland as a game developer would, in a folder with spaces and non-Latin letters.

    python3 deploy/test/desktop.py BINARIES             on the system that the binaries are for
    python3 deploy/test/desktop.py BINARIES LINUX       Windows binaries under Wine, compared with this Linux binary

Under Wine, `cargo` must cross-compile: see the step `desktops` of .ci/soak.
"""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

BINARIES, LINUX = Path(sys.argv[1]).resolve(), [Path(it).resolve() for it in sys.argv[2:]]
WINE = ["wine"] if LINUX else []
EXE = ".exe" if WINE or os.name == "nt" else ""
MARCHLAND, LAUNCHER = (WINE + [BINARIES / f"{name}{EXE}"] for name in ["marchland", "marchland-launcher"])
PORT, PATIENCE_S, BUILD_S = 3000, 180, 3600
DATA = "данные мира"


def run(*words, code=0):
    # Not a pipe, which Wine's background processes would keep open.
    with tempfile.TemporaryFile() as out:
        done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=out, stderr=out, timeout=BUILD_S)
        out.seek(0)
        text = out.read().decode(errors="replace")
    assert done.returncode == code, f"{words} exited with {done.returncode}:\n{text}"
    return text


def show(text):
    print(ascii(text.strip().splitlines()[-1])[1:-1], flush=True)


def log():
    return Path("log").read_text("utf-8", "replace")


def until(condition, within_s=PATIENCE_S):
    end = time.monotonic() + within_s
    while not condition():
        assert time.monotonic() < end, ascii(log())
        time.sleep(0.2)


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def world(*words):
    """Runs `up` or `dev`. At the end it is killed, and its nodes must exit too."""
    flags = getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0)
    with open("log", "w") as out:
        words = [*MARCHLAND, *words, "--base-port", str(PORT)]
        process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=out, stderr=out, creationflags=flags)
    try:
        until(lambda: "play at" in log() or process.poll() is not None, BUILD_S)
        assert process.poll() is None, log()
        yield process
    finally:
        process.kill()
        process.wait()
    until(lambda: not any(is_listening(PORT + 200 + node) for node in [1, 2, 3]))


def interrupt(process):
    process.send_signal(getattr(signal, "CTRL_BREAK_EVENT", signal.SIGINT))
    assert process.wait(PATIENCE_S) == 0 and "the next `up` resumes" in log(), log()


def cluster():
    with world("up", "--data", DATA, "--bots", "8", "--ready-file", "ready.json") as up:
        until(lambda: ", 8 players," in log())
        owner = int(log().rsplit("owned by ", 1)[1][0])
        pid = str(json.loads(Path("ready.json").read_bytes())["nodes"][owner - 1]["pid"])
        run(*WINE, "taskkill", "/F", "/PID", pid) if EXE else run("kill", "-9", pid)
        until(lambda: ", 8 players," in log().partition(f"node {owner} restarted")[2])
        # Without options, these must find the cluster in the process table.
        show(run(*MARCHLAND, "verify", "--timeout-s", "120"))
        show(run(*MARCHLAND, "admin", "backup", "--out", "копии", "--keep", "1"))
        assert "another `up`" in run(*MARCHLAND, "up", "--data", DATA, code=1)
        interrupt(up)
    for program in [MARCHLAND, LINUX] if LINUX else [MARCHLAND]:
        show(run(*program, "replay", "--data", f"{DATA}/node-{owner}/data", "--region", "1", "--summary"))
    run(*MARCHLAND, "restore", "--from", "копии", "--data", "restored")
    for data in [DATA, "restored"]:
        with world("up", "--data", data):
            show(run(*MARCHLAND, "verify", "--timeout-s", "120"))


def deployment():
    run(*MARCHLAND, "init", "--out", "боевой кластер", "--hosts", "127.0.0.1")
    config = Path("боевой кластер/node-1/node.toml")
    show(run(*(LINUX or MARCHLAND), "node", "--check", "--config", config))
    if WINE or sys.platform != "linux":
        config.write_text(config.read_text().replace('grpc = "127.0.0.1', 'grpc = "0.0.0.0', 1))
        assert "only on Linux" in run(*MARCHLAND, "node", "--config", config, code=1)
        assert "only on Linux" in run(*MARCHLAND, "bench", "crowd", code=1)


class BreakingLink(BaseHTTPRequestHandler):
    breaks = 0

    def do_GET(self):
        first = int(self.headers.get("Range", "bytes=0-")[6:-1])
        rest = Path("site", self.path[1:]).read_bytes()[first:]
        self.send_response_only(206 if first else 200)
        self.send_header("Content-Length", len(rest))
        self.end_headers()
        self.wfile.write(rest[:1 << 20])
        BreakingLink.breaks += len(rest) > 1 << 20


def launcher():
    server = ThreadingHTTPServer(("127.0.0.1", 0), BreakingLink)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    options = ["--manifest", f"http://127.0.0.1:{server.server_port}/manifest.json", "--dir", "моя игра"]
    Path("export/карты").mkdir(parents=True)
    shutil.copy(LAUNCHER[-1], f"export/game{EXE}")
    for version in range(3):
        Path("export/карты/world.pck").write_bytes(pack := os.urandom(5 << 20))
        run(*MARCHLAND, "manifest", "export", "--out", "site", "--start", f"game{EXE}", "--", "--help")
        show(run(*LAUNCHER, *options))
        (installed,) = (it for it in Path("моя игра").rglob("world.pck") if it.read_bytes() == pack)
        if version == 0:
            installed.with_name("save").write_text("mine")
    assert [it.read_text() for it in Path("моя игра").rglob("save")] == ["mine"] and BreakingLink.breaks >= 12
    with world("up", "--nodes", "1"):
        assert "Usage:" in run(*LAUNCHER, *options, f"--edge=ws://127.0.0.1:{PORT + 301}", "--guest", "--character=Ada")
    print(f"the link broke {BreakingLink.breaks} times")


def game():
    run(*MARCHLAND, "new", "mygame")
    os.chdir("mygame")
    # As Git checks them out on Windows, unless .gitattributes forbids it.
    for file in [*Path("src").iterdir(), *Path("content").iterdir(), Path("godot/mygame.gd")]:
        file.write_bytes(file.read_bytes().replace(b"\n", b"\r\n"))
    print(*(line for line in run("cargo", "test").splitlines() if line.startswith("test result")), sep="\n")
    rules = Path("src/well.rs")
    if WINE:
        # Wine cannot run this machine's cargo, so a script repeats what that has printed.
        lines = run("cargo", "test", "--no-run", "--message-format=json").splitlines()
        Path("built.json").write_text(next(line for line in lines if "/debug/mygame.exe" in line))
        Path("cargo.bat").write_text("@type built.json")
        os.environ["CARGO"] = ".\\cargo.bat"
    show(run(*MARCHLAND, "generate", "--check"))
    with world("dev", "--") as dev:
        for reloads in [1, 2]:
            rules.write_bytes(rules.read_bytes() + b"// saved\r\n")
            until(lambda: log().count("reloaded") == reloads)
        interrupt(dev)
    show(run(*MARCHLAND, "drill", "--seconds", "1", "--bots", "4", "--recover-within", "60"))


def script_game():
    run(*MARCHLAND, "new", "scripted", "--gdscript")
    os.chdir("scripted")
    for file in Path("rules").rglob("*.gd"):
        file.write_bytes(file.read_bytes().replace(b"\n", b"\r\n"))
    show(run(*MARCHLAND, "test"))
    show(run(*MARCHLAND, "generate", "--check"))
    rules = Path("rules/well.gd")
    with world("dev", "--") as dev:
        rules.write_bytes(rules.read_bytes() + b"const SAVED := 1\r\n")
        until(lambda: "reloaded" in log())
        interrupt(dev)
    with world("up", "--nodes", "1", "--bots", "2"):
        until(lambda: ", 2 players," in log())
        # This builds the server again while the old one runs.
        rules.write_bytes(rules.read_bytes() + b"const SAVED_AGAIN := 1\r\n")
        show(run(*MARCHLAND, "build"))


with tempfile.TemporaryDirectory(prefix="мои игры ") as folder:
    try:
        for part in [cluster, deployment, launcher, game, script_game]:
            print(f"--- {part.__name__}", flush=True)
            os.chdir(folder)
            part()
    finally:
        os.chdir(BINARIES)
