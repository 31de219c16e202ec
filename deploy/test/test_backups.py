"""Follows docs/backups.md and docs/restoring.md against a real S3 server."""

import json
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from conftest import HERE, commands, eventually, http, kill, stop
from worlds import account

ID, SECRET = "id-only-for-this-test", "secret-only-for-this-test"
FROM = "--from s3://studio/live"
FILES = f"http://{HERE}:8888/buckets/studio/live"


def start_store(site):
    identity = {"name": "studio", "credentials": [{"accessKey": ID, "secretKey": SECRET}], "actions": ["Admin"]}
    (site.folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
    (site.folder / "store").mkdir(exist_ok=True)
    return site.start("store", f"weed server -dir=store -ip={HERE} -volume.max=99 -s3 -s3.config=s3.json")


def files(folder):
    """Lists objects without the code under test."""
    entries = json.loads(http(f"{FILES}/{folder}?limit=100000", headers={"Accept": "application/json"}))["Entries"]
    return [folder + it["FullPath"].split("/")[-1] for it in entries if it["FileSize"]]


def backups(site):
    return json.loads(site.run(f"marchland admin backup list {FROM} --json"))


def next_backup(site):
    now_ms = time.time() * 1000
    return eventually(lambda: [it for it in backups(site) if it["taken_ms"] > now_ms])[-1]


def test_every_machine_is_lost(site):
    def sign_up(name):
        accounts[name] = eventually(lambda: account("10.0.0.1", name))
        site.player(name, "10.0.0.1").leave()

    def node(number, cluster="live", first=0):
        key = site.folder / "token.key"
        env = {"BACKUP__EVERY": "5s", "DEVELOPMENT__TOKEN_KEY": str(key), "DEVELOPMENT__TOKENS_FOR": "anyone"}
        key.write_text("ab" * 32)
        env = {f"MARCHLAND_{name}": value for name, value in env.items()}
        return site.node(number, f"10.0.0.{first + number}", cluster=cluster, **env)

    def is_failing(cause):
        metrics = "".join(http(f"http://10.0.0.{number}:7201/metrics") for number in nodes)
        return cause in site.admin("health", 1) and "\nmarchland_backup_failing 1" in metrics

    accounts = {}
    site.env |= {"AWS_ENDPOINT_URL": f"http://{HERE}:8333", "AWS_ACCESS_KEY_ID": ID, "AWS_SECRET_ACCESS_KEY": SECRET}
    # It creates the bucket with the first object.
    store = start_store(site)
    site.run(commands("backups.md", "Where they go")[0] + "; cp live/backup.key .")
    nodes = {number: node(number) for number in (1, 2, 3)}
    site.until_well(3)
    edges = " ".join(f"--url ws://10.0.0.{number}:7301" for number in nodes)
    bots = site.start("bots", f"marchland bots {edges} --behaviour trade --count 8 --seconds 3600 --name Merchant")
    site.admin("character seed --count 3000")
    sign_up("Adelheid")
    early = next_backup(site)
    for number in nodes:
        kill(nodes[number])
        next_backup(site)
        nodes[number] = node(number)
        site.until_well(3)
    kill(store)
    eventually(lambda: is_failing("no response from"))
    store = start_store(site)
    site.until_well(3)
    store.send_signal(signal.SIGSTOP)
    sign_up("Bernhard")
    store.send_signal(signal.SIGCONT)
    made = []
    while len(files("chunks/")) <= 1100 or len(made) < 65:
        made.append(json.loads(site.admin("backup --json")))
    assert sum(it["new_bytes"] for it in made) < sum(it["bytes"] for it in made) / 4
    sign_up("Cordelia")
    site.admin(f"player erase --user Bernhard --confirm {accounts['Bernhard']}")
    last = next_backup(site)
    kill(store)
    sign_up("Dietrich")
    assert bots.poll() is None
    kill(bots, *nodes.values())
    site.run("rm -r live live-?")

    start_store(site)
    eventually(lambda: site.run(f"marchland restore {FROM} --identity backup.key --check"))
    names = files("") + files("chunks/")
    print(f"{len(backups(site))} backups in {len(names)} objects")
    with ThreadPoolExecutor(4) as pool:
        for text in pool.map(lambda name: http(f"{FILES}/{name}").lower(), names):
            assert not any(name.lower() in text for name in [*accounts, "Merchant", "sleeper"])
    site.run(f"! grep -e {ID} -e {SECRET} live-?.log")
    site.run("marchland admin backup keygen --out wrong.key")
    assert "wrong key" in site.run(f"marchland restore {FROM} --identity wrong.key --data nothing", 1)
    at = time.strftime("%FT%TZ", time.gmtime(early["taken_ms"] / 1000))
    said = site.run(f"marchland restore {FROM} --identity backup.key --at {at} --check 2>&1")
    assert said.startswith(f"Backup {early['backup']} was taken at {at}") and "s of play" in said, said

    public = (site.folder / "backup.key").read_text().split()[3]
    print(site.run("\n".join(commands("restoring.md", "On new machines")).replace("PUBLIC_KEY", public)))
    nodes = [node(number, "new", 10) for number in (1, 2, 3)]
    eventually(lambda: "can tolerate 1 failure" in site.run("marchland admin --profile new health"))
    print(site.run("marchland verify --profile new"))
    for name, is_kept in {"Adelheid": True, "Bernhard": False, "Cordelia": True, "Dietrich": False}.items():
        site.run(f"marchland admin --profile new player show {name}", 1 if name == "Dietrich" else 0)
        assert (account("10.0.0.11", name) == accounts[name]) == is_kept
    assert next_backup(site)["source"]["lineage"] != last["source"]["lineage"]
    stop(*nodes)

    lost = json.loads(http(f"{FILES}/backup-{last['backup']:06}.json"))["groups"][0]["chunks"][0]
    http(f"{FILES}/chunks/{lost}", method="DELETE")
    restore = f"marchland restore {FROM} --identity backup.key --backup {last['backup']} --data nothing"
    assert lost in site.run(restore, 1) and not (site.folder / "nothing").exists()


def test_schedule_with_an_upgrade_and_a_copy(site):
    def listed():
        return json.loads(site.run("marchland admin backup list --from backups --json"))

    # A world's only region never sleeps.
    options = f"--grid 2x1 --backup-to {site.folder}/backups"
    assert "absolute path" in site.run("marchland init --out live --hosts localhost --backup-to studio/live", 1)
    site.run(f"marchland init --plain-text --out live --hosts 10.0.0.1,10.0.0.2,10.0.0.3 {options}")
    site.env["MARCHLAND_BACKUP__EVERY"] = "1d"
    nodes = {it: site.node(it, f"10.0.0.{it}", MARCHLAND_WORLD__MOVEMENT="false") for it in (1, 2, 3)}
    assert eventually(listed)[0]["origin"] == "schedule"
    eventually(lambda: json.loads(site.admin("backup --json"))["new_bytes"] < 4000)
    count = len(listed())
    stop(nodes[3])
    assert len(listed()) == count + 1, "a node that stops has a last backup taken"
    nodes[3] = site.node(3, "10.0.0.3", "marchland node --await-rules")
    site.run("mv backups away; touch backups")
    eventually(lambda: "the backup before the upgrade failed" in site.admin("world upgrade", 1))
    assert "scheduled backups are failing" in site.admin("health", 1)
    site.run("rm backups; mv away backups")
    ada = eventually(lambda: account("10.0.0.1", "Ada"))
    count = len(listed())
    site.admin("world upgrade")
    assert "backups are failing" not in site.admin("health", 1)
    kill(*nodes.values())
    before = listed()
    assert before[-1]["origin"] == "request" and len(before) == count + 1

    site.run("rm -r live-?")
    empty = [site.node(it, f"10.0.0.{it}") for it in (1, 2, 3)]
    eventually(lambda: "Stop the node and run `marchland restore`" in site.admin("health", 1))
    kill(*empty)

    # Only the old rules can restore that backup.
    site.run(f"marchland init --plain-text --out staging --hosts 10.0.0.9 {options}")
    restore = "marchland restore --from backups --identity live/backup.key --config staging/node-1/node.toml"
    assert "--take-over" in site.run(restore, 1)
    restore += " --copy"
    assert "this build has" in site.run(restore, 1)
    site.env["MARCHLAND_WORLD__MOVEMENT"] = "false"
    site.run(restore)
    site.node(1, "10.0.0.9", cluster="staging")
    assert eventually(lambda: account("10.0.0.9", "Ada")) == ada
    eventually(lambda: "the backup schedule" in site.run("marchland admin --profile staging health || true"))
    assert "that it may use" in site.run("marchland admin --profile staging backup", 1) and listed() == before


def test_schedule_finds_damage_and_odd_nodes(site):
    key = site.run("marchland admin backup keygen --out backup.key").strip()
    options = f"--backup-to {site.folder}/backups --backup-every 5s --backup-encrypt-to {key}"
    site.run(f"marchland init --plain-text --out live --hosts 10.0.0.1,10.0.0.2,10.0.0.3 {options}")
    nodes = [site.node(it, f"10.0.0.{it}") for it in (1, 2, 3)]
    eventually(lambda: "intact (checked" in site.admin("health"))
    for chunk in site.folder.glob("backups/chunks/*.age"):
        chunk.write_bytes(chunk.read_bytes()[::-1])
    eventually(lambda: "does not match its checksum" in site.admin("health", 1))
    eventually(lambda: site.run("marchland restore --from backups --identity backup.key --check"))
    assert "DAMAGED" in site.run("marchland admin backup check --from backups", 1)
    site.run("marchland admin backup delete --from backups --damaged --yes")
    site.until_well(3)

    stop(nodes[2])
    other = site.run("marchland admin backup keygen --out other.key").strip()
    site.run(f"sed -i 's/{key}/{other}/' live-3/node.toml")
    site.node(3, "10.0.0.3", f"sh -c 'mount -t tmpfs -o ro none {site.folder}/backups && exec marchland node'")
    eventually(lambda: "node 3: its backup.encrypt_to differs" in site.admin("health", 1))
    eventually(lambda: "Read-only file system" in site.admin("health", 1))


def test_a_backup_from_the_middle_of_an_upgrade(site):
    hosts = ",".join(f"10.0.0.{it}" for it in range(1, 6))
    site.run(f"marchland init --plain-text --out live --hosts {hosts} --grid 2x2 --backup-to {site.folder}/backups")
    old = {"MARCHLAND_WORLD__MOVEMENT": "false"}
    nodes = {it: site.node(it, f"10.0.0.{it}", **old) for it in range(1, 6)}
    site.until_well(5)
    ada = eventually(lambda: account("10.0.0.1", "Ada"))
    site.player("Ada", "10.0.0.1").leave()
    stop(nodes[1])
    nodes[1] = site.node(1, "10.0.0.1", "marchland node --await-rules")
    upgraded = json.loads(eventually(lambda: site.admin("world upgrade --partial --like 1 --json")))
    assert 0 < upgraded["remaining"] < upgraded["regions"]
    site.admin("backup")
    kill(*nodes.values())

    site.run("marchland restore --from backups --identity live/backup.key --check")
    site.run("marchland init --plain-text --out new --hosts 10.0.0.9 --grid 2x2")
    restore = "marchland restore --from backups --identity live/backup.key --config new/node-1/node.toml --take-over"
    assert "during an upgrade" in site.run(f"MARCHLAND_WORLD__MOVEMENT=false {restore}", 1)
    site.run(restore)
    site.node(1, "10.0.0.9", cluster="new")
    eventually(lambda: site.run("marchland admin --profile new health"))
    assert account("10.0.0.9", "Ada") == ada
    site.player("Ada", "10.0.0.9").leave()
    site.run("marchland verify --profile new")


def test_folder_that_is_not_shared_or_hangs(site):
    folder = site.folder / "backups"
    folder.mkdir()
    site.run(f"marchland init --plain-text --out live --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --backup-to {folder}")
    site.env["MARCHLAND_BACKUP__EVERY"] = "5s"
    # Each machine has its own mount namespace.
    local = f"sh -c 'mount -t tmpfs none {folder} && exec marchland node'"
    nodes = [site.node(it, f"10.0.0.{it}", local) for it in (1, 2, 3)]
    eventually(lambda: "all must mount the same folder" in site.admin("health", 1))
    stop(*nodes)
    nodes = [site.node(it, f"10.0.0.{it}") for it in (1, 2, 3)]
    eventually(lambda: len(list(folder.glob("backup-*"))) >= 3)
    eventually(lambda: "vanished" in site.admin("health", 1))
    site.run("marchland admin backup delete --from backups --damaged --yes")
    site.until_well(3)

    # Reading a pipe blocks, like a mount whose server is gone.
    site.run("mkfifo backups/backup-999999.json")
    eventually(lambda: "overdue" in site.admin("health", 1))


def test_retry_of_an_erasure(site):
    site.run("marchland init --plain-text --out live --hosts 10.0.0.1,10.0.0.2,10.0.0.3")
    nodes = [site.node(it, f"10.0.0.{it}") for it in (1, 2, 3)]
    site.until_well(3)
    erase = f"player erase --user Ada --confirm {eventually(lambda: account('10.0.0.1', 'Ada'))}"
    site.admin(erase)
    assert "may have taken effect" not in site.admin(erase, 1)
    # For the command, this looks the same as if node 1 had erased the account and then died.
    kill(nodes[0])
    assert "may have taken effect" in site.admin(erase, 1)
