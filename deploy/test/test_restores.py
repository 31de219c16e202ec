"""Follows docs/restoring.md and docs/restoring.md#copies-of-a-world."""

import json
import urllib.error

import pytest
from conftest import HERE, commands, eventually, http, kill, stop
from worlds import account, launch, second_world

KEY = "0123456789abcdef0123456789abcdef"
WEBSITE = """
[[website.keys]]
name = "shop"
secret_file = "site.key"
scopes = ["*", "events:read"]
"""
WEBHOOK = f"""
[[website.webhooks]]
name = "shop"
url = "http://{HERE}:9/"
secret_file = "site.key"
"""


def configure(site, folder, text):
    (site.folder / folder / "site.key").write_text(KEY)
    with open(site.folder / folder / "node.toml", "a") as file:
        file.write(text)


def website(path, body=None):
    headers = {"Authorization": f"Bearer {KEY}", "Idempotency-Key": path}
    return json.loads(http(f"http://10.0.0.1:7201/api/v1/{path}", body, headers=headers))


def restore(site, node, options="", code=0):
    return site.run(f"marchland restore --from backups --config live-{node}/node.toml {options} 2>&1", code)


def test_no_id_is_issued_twice(site):
    def issue(name):
        """Creates one of each kind of id."""
        number = int(eventually(lambda: account("10.0.0.1", name)).split(":")[1])
        player = site.player(name, "10.0.0.1")
        character, cursor = player.entry["character"], issued[-1]["event"] if issued else 0
        eventually(lambda: website(f"characters/id:{character}/shop.grant", {"ore": 1})["status"] == "done")
        item = website(f"characters/{name}/profile")["result"]["items"][0]["id"]
        events = eventually(lambda: [it for it in website(f"events?after={cursor}")["events"] if name in str(it)])
        site.admin(f"instance spawn cave --id {name}")
        instance = json.loads(site.admin(f"instance show {name} --json"))["serial"]
        player.leave()
        site.run("marchland verify --profile live")
        issued.append(dict(account=number, character=character, item=item, event=events[-1]["id"], instance=instance))

    issued = []
    site.run("marchland init --plain-text --out live --hosts 10.0.0.1")
    configure(site, "live/node-1", WEBSITE)
    node = site.node(1, "10.0.0.1")
    issue("Ada")
    site.admin("backup --out backups --unencrypted")
    issue("Bob")
    again = "rm -r data; marchland restore --from ../backups --config node.toml"
    older = "rm -r data; cp -r older data; marchland {} --config node.toml"
    for name, line in [
        ("Cyd", f"{again}; cp -r data older"),
        ("Dee", again),
        ("Eve", older.format("recover --accept-loss")),
        ("Fay", older.format("fork")),
    ]:
        kill(node)
        assert "using cluster" in site.run(f"exec 2>&1; cd live-1; {line}")
        node = site.node(1, "10.0.0.1")
        issue(name)
    for kind in issued[0]:
        ids = [it[kind] for it in issued]
        assert ids == sorted(set(ids)) and ids[-1] < 2**53, kind
    with pytest.raises(urllib.error.HTTPError, match="404"):
        website(f"characters/id:{issued[1]['character']}/shop.grant", {"ore": 1})
    page = website("events?after=0")
    assert page["missed"] == 0 and len(page["gaps"]) == 1
    assert json.loads(site.admin("events tail --json"))["events"] == page["events"]


def test_a_rollback_keeps_the_accounts_of_other_worlds(site):
    nodes = launch(site, 3)
    ada = account("10.0.0.1", "ada")
    # The backup knows nothing of the second world.
    site.admin("backup --out backups --unencrypted")
    second = second_world(site)
    bob = eventually(lambda: account("10.0.0.21", "bob"))
    eventually(lambda: "borealis" in (site.folder / "live-1/node.world").read_text())

    def restart():
        started = [site.node(number, f"10.0.0.{number}") for number in (1, 2, 3)]
        site.until_well(4)
        assert [account("10.0.0.21", name) for name in ("ada", "bob")] == [ada, bob]
        eventually(lambda: [it["state"] for it in json.loads(site.admin("world list --json"))] == ["online"] * 2)
        site.run("marchland verify --profile live")
        return started

    kill(*nodes.values())
    site.run("mkdir copies; mv live-1/data live-1/before; mv live-2/data copies/node-2; rm -r live-3/data")
    assert "--keep-accounts" in restore(site, 1, code=1)
    assert "on nodes 1, 2, 3" in restore(site, 1, "--keep-accounts live-1/before", 1)
    site.run("cd live-1; rm -rf backups; ln -s ../backups; " + commands("restoring.md", "Accounts")[0])
    site.run("rm live-1/backups")
    nodes = restart()

    site.admin("--world borealis backup --out backups --unencrypted")
    kill(*nodes)
    eventually(lambda: site.admin("--world borealis health", 1).startswith("NOT WELL: the realm"))
    assert "LACKS THE ACCOUNTS" in site.admin("--world borealis backup --out backups --keep 1 --unencrypted", 1)
    assert "lacks the accounts" in site.run("marchland restore --from backups --backup 3 --data local", 1)
    site.run("rm -r live-[123]/data live-2/node.world")
    assert "last restore" in restore(site, 1, "--keep-accounts live-1/before --keep-accounts copies/node-2", 1)
    site.run("marchland init --plain-text --out other --hosts 10.0.0.41")
    other = site.node(1, "10.0.0.41", cluster="other")
    eventually(lambda: account("10.0.0.41", "dan"))
    stop(other)
    assert "belongs to cluster" in restore(site, 1, "--keep-accounts other-1 --accept-loss", 1)
    assert "moved away" in restore(site, 1, "--keep-accounts nowhere --check", 1)
    assert "--accounts-of-backup 2" in restore(site, 2, code=1)
    restore(site, 2, "--accounts-of-backup 2")
    restart()

    for _ in range(2):
        stop(second)
        site.run("rm -r live-1001/data")
        restore(site, 1001)
        second = site.node(1001, "10.0.0.21")
        assert eventually(lambda: account("10.0.0.21", "bob")) == bob
        site.until_well(4)


def test_a_restore_finds_the_current_machines_or_takes_new_ones(site):
    nodes = launch(site, 3, "--cluster studio")
    ada = account("10.0.0.1", "ada")
    site.admin("backup --out backups --unencrypted")
    site.admin("node invite 10.0.0.4")
    nodes[4] = site.node(4, "10.0.0.4")
    site.until_well(4)
    eventually(lambda: site.admin("node remove 1"))
    eventually(lambda: "[[last_known.left]]" in (site.folder / "live-2/node.world").read_text())
    kill(*nodes.values())
    site.run("rm -r live-*/data")
    restore(site, 2)
    nodes = [site.node(number, f"10.0.0.{number}") for number in (2, 3, 4)]
    site.until_well(3)
    assert account("10.0.0.4", "ada") == ada

    kill(*nodes)
    # The page restores encrypted backups from a bucket. These are in a folder.
    steps = "\n".join(commands("restoring.md", "On new machines"))
    steps = steps.replace(" --backup-to s3://studio/live --backup-encrypt-to PUBLIC_KEY", "")
    site.run(steps.replace("s3://studio/live", "backups").replace(" --identity backup.key", ""))
    for number in (1, 2, 3):
        site.node(number, f"10.0.0.1{number}", cluster="new")
    eventually(lambda: "can tolerate 1 failure" in site.run("marchland admin --profile new health"))
    assert account("10.0.0.13", "ada") == ada


def test_a_world_that_began_on_one_machine(site):
    nodes = launch(site, 1)
    for number in (2, 3):
        site.admin(f"node invite 10.0.0.{number}")
        nodes[number] = site.node(number, f"10.0.0.{number}")
        site.until_well(number)
    ada = account("10.0.0.1", "ada")
    site.admin("backup --out backups --unencrypted")
    kill(*nodes.values())
    site.run("rm -r live-*/data live-2/node.world")
    assert "restore on node 1 instead" in restore(site, 2, code=1)
    restore(site, 3)
    nodes = [site.node(number, f"10.0.0.{number}") for number in nodes]
    site.until_well(3)
    assert account("10.0.0.1", "ada") == ada

    kill(*nodes)
    site.run("""marchland init --plain-text --out new --hosts 10.0.0.11
        marchland restore --from backups --config new/node-1/node.toml --take-over
        marchland admin --profile new node invite 10.0.0.12""")
    for number in (1, 2):
        site.node(number, f"10.0.0.1{number}", cluster="new")
    eventually(lambda: site.run("marchland admin --profile new health").startswith("well: 2 of 2"))


def test_a_copy_leaves_the_original_alone(site):
    def copy(node, edits):
        site.run(f"cp -r live/node-{node} copy-{node}; sed -i '{edits}' copy-{node}/node.toml")
        configure(site, f"copy-{node}", WEBHOOK)
        return site.run(f"marchland restore --from of-{node} --config copy-{node}/node.toml 2>&1")

    launch(site, 1)
    second_world(site)
    ada = eventually(lambda: account("10.0.0.21", "ada"))
    site.admin("backup --out of-1 --unencrypted")
    site.admin("--world borealis backup --out of-1001 --unencrypted")

    # It has the original's name, but the original is still running.
    assert "webhooks are off" in copy(1, "s/10.0.0.1:/10.0.0.31:/")
    node = site.node(1, "10.0.0.31", cluster="copy")
    eventually(lambda: "webhook shop does not run" in site.admin("--endpoint 10.0.0.31:7101 health"))
    stop(node)
    site.node(1, "10.0.0.31", cluster="copy", MARCHLAND_COPY_MAY_USE='["webhooks"]')
    eventually(lambda: site.admin("--endpoint 10.0.0.31:7101 health"))
    site.player("Cy", "10.0.0.31")
    site.admin("""--endpoint 10.0.0.31:7101 service call shop.grant '{"ore": 1}' --character Cy""")
    eventually(lambda: "webhook shop is failing" in site.admin("--endpoint 10.0.0.31:7101 health", 1))

    assert "realm refuses it" in copy(1001, "s/10.0.0.21:/10.0.0.32:/; s/borealis/staging/")
    site.node(1001, "10.0.0.32", cluster="copy")
    eventually(lambda: "may not use the realm" in site.admin("health"))
    with pytest.raises(urllib.error.HTTPError, match="503"):
        account("10.0.0.32", "ada")

    assert "The copy has" in site.run("marchland restore --from of-1001 --data local")
    site.start("local", "marchland up --data local")
    assert eventually(lambda: account("127.0.0.1", "ada")) == ada
    eventually(lambda: site.run("marchland verify --profile local"))


def test_a_staging_deployment_with_the_same_names(site):
    nodes = launch(site, 1, "--cluster prod")
    second_world(site)
    eventually(lambda: "borealis" in (site.folder / "live-1/node.world").read_text())
    site.admin("backup --out backups --unencrypted")
    site.run("marchland init --plain-text --out staging --cluster prod --hosts 10.0.0.41")
    configure(site, "staging/node-1", WEBHOOK)
    assert "webhooks are off" in site.run("marchland restore --from backups --config staging/node-1/node.toml 2>&1")
    site.node(1, "10.0.0.41", cluster="staging")
    eventually(lambda: site.run("marchland admin --profile staging backup --out backups --unencrypted"))
    assert "aurora (copy)" in site.run("marchland admin backup list --from backups")

    # The copy's newer backup knows nothing of the second world.
    kill(nodes[1])
    site.run("rm -r live-1/data live-1/node.world")
    assert "--keep-accounts" in restore(site, 1, code=1)
