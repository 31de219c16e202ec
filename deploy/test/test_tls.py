"""Follows docs/deploy.md and docs/tls.md, with Pebble as the certificate authority."""

import json
import re
import socket
import ssl
import urllib.error
import urllib.request

import pytest
from clients import GODOT, Chromium, Godot
from conftest import HERE, commands, eventually, http, kill, stop

DOMAIN = "play.example.com"
EDGE = f"wss://{DOMAIN}:7301"
PAGES = f"https://{DOMAIN}:7201"
ACME = f"--acme-url https://{HERE}:14000/dir"


def manual(page, heading):
    return [re.sub(r"203\.0\.113\.", "10.0.0.", line) for line in commands(page, heading, has_tls=True)]


class Internet:
    """An authority, and the name server that it and the players ask."""

    def __init__(self, site):
        self.site = site
        self.dns = None
        site.run(f"""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble \
            -addext subjectAltName=IP:{HERE} -addext basicConstraints=CA:FALSE -out pebble.pem -keyout pebble.key""")
        self.roots = site.folder / "roots.pem"
        self.roots.touch()
        site.env |= {"SSL_CERT_FILE": str(site.folder / "pebble.pem"), "NODE_EXTRA_CA_CERTS": str(self.roots)}

    def point_at(self, *addresses):
        if self.dns:
            kill(self.dns)
        (self.site.folder / "hosts").write_text("".join(f"{address} {DOMAIN}\n" for address in addresses))
        self.dns = self.site.coredns(". {\nhosts hosts {\nttl 1\n}\n}")
        eventually(lambda: set(socket.gethostbyname_ex(DOMAIN)[2]) == set(addresses))

    def start_authority(self, life_s):
        """Each start has a new root, and has forgotten all accounts."""
        settings = {"listenAddress": f"{HERE}:14000", "managementListenAddress": f"{HERE}:15000", "httpPort": 80,
                    "certificate": "pebble.pem", "privateKey": "pebble.key", "certificateValidityPeriod": life_s}
        (self.site.folder / "pebble.json").write_text(json.dumps({"pebble": settings}))
        env = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"}
        pebble = self.site.start("pebble", f"pebble -config pebble.json -dnsserver {HERE}:53", env=self.site.env | env)
        root = eventually(lambda: https(f"https://{HERE}:15000/roots/0", self.site.folder / "pebble.pem"))
        self.roots.write_text(self.roots.read_text() + root)
        return pebble

    def orders(self):
        return (self.site.folder / "pebble.log").read_text().count("Added order")

    def serial(self, address, port=7301):
        """That of the certificate which a machine shows to players, if they trust it."""
        context = ssl.create_default_context(cafile=self.roots)
        with context.wrap_socket(socket.create_connection((address, port), 10), server_hostname=DOMAIN) as stream:
            return stream.getpeercert()["serialNumber"]


def https(url, roots, headers=()):
    tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=roots))
    request = urllib.request.Request(url, None, dict(headers))
    with urllib.request.build_opener(urllib.request.ProxyHandler({}), tls).open(request, timeout=10) as reply:
        return reply.read().decode()


def health(site, profile="live"):
    return site.run(f"marchland admin --profile {profile} health || true")


def test_one_command_to_a_certificate(site):
    internet = Internet(site)
    internet.point_at("10.0.0.7")
    pebble = internet.start_authority(life_s=90 * 86400)
    init, start, check = manual("deploy.md", "One machine")
    site.run(f"{init} {ACME}")
    nodes = [site.node(1, "10.0.0.7", start)]
    assert "do not survive the loss of that machine" in eventually(lambda: site.run(check))
    serial = internet.serial("10.0.0.7")
    ada = site.player("Ada", EDGE)

    ticket = json.loads(site.admin("dashboard sign-in --json"))
    assert ticket["pages"][0].startswith(f"https://{DOMAIN}:7201/")
    bearer = {"authorization": f"Bearer {ticket['ticket']}"}
    https(f"https://{DOMAIN}:7201/api/v1/operations", internet.roots, bearer)
    with pytest.raises(urllib.error.HTTPError, match="403"):
        http("http://10.0.0.7:7201/api/v1/operations", headers=bearer)
    assert "marchland_node_info" in http("http://10.0.0.7:7201/metrics")

    # New machines and a restart need no authority.
    kill(pebble)
    site.run("\n".join(manual("deploy.md", "More machines")))
    site.admin("node invite 10.0.0.10 --edge")
    nodes += [site.node(number, f"10.0.0.{address}", start) for number, address in [(2, 8), (3, 9), (1000, 10)]]
    eventually(lambda: "can tolerate 1 failure" in site.run(check))
    eventually(lambda: {internet.serial(f"10.0.0.{address}") for address in (8, 9, 10)} == {serial})
    assert ada.leave()["connections"] == 1
    site.admin("backup")
    kill(*nodes)
    alone = site.node(3, "10.0.0.9", start)
    assert eventually(lambda: internet.serial("10.0.0.9", 7201)) == serial
    kill(alone)
    assert internet.orders() == 1

    # Every machine is lost, but the operator has copied the backups.
    site.run("mv live-1/backups live/backup.key .; rm -r live live-*/")
    assert "encrypted" in site.run("marchland restore --from backups --check", 1)
    internet.point_at("10.0.0.11")
    internet.start_authority(life_s=90 * 86400)
    site.run(f"""{init.replace("10.0.0.7", "10.0.0.11").replace("live", "new")} {ACME}
        marchland restore --from backups --identity backup.key --config new/node-1/node.toml --take-over""")
    site.node(1, "10.0.0.11", start, cluster="new")
    eventually(lambda: health(site, "new").startswith("well"))
    assert site.player("Ada", EDGE).entry == ada.entry


@pytest.mark.skipif(not GODOT, reason="needs MARCHLAND_GODOT and Chromium, which `.ci/soak deploy` provides")
def test_godot_and_chromium_play_through_renewal_growth_and_restore(site):
    godot, chromium = players = [Godot(site, "Gudrun"), Chromium(site, "Carl")]
    internet = Internet(site)
    internet.point_at("10.0.0.7")
    pebble = internet.start_authority(life_s=150)
    init, start, check = manual("deploy.md", "One machine")
    site.run(f"{init} {ACME}")
    nodes = [site.node(1, "10.0.0.7", start)]
    serial = eventually(lambda: internet.serial("10.0.0.7"))
    eventually(lambda: "1 of 1 node serving players" in health(site))
    # Only the first certificate is short-lived.
    kill(pebble)
    pebble = internet.start_authority(life_s=90 * 86400)

    def walk_until(condition):
        def step():
            for player in players:
                player.walk()
            return condition()

        eventually(step)

    for player in players:
        player.trust(internet.roots)
    with godot, chromium:
        for player in players:
            player.enter(PAGES, is_new=True)
        assert internet.serial("10.0.0.7") == serial, "the players must enter before the renewal"
        walk_until(lambda: internet.serial("10.0.0.7") != serial)

        site.run("\n".join(manual("deploy.md", "More machines")))
        nodes += [site.node(2, "10.0.0.8", start), site.node(3, "10.0.0.9", start)]
        addresses = ["10.0.0.7", "10.0.0.8", "10.0.0.9"]
        walk_until(lambda: "can tolerate 1 failure" in site.run(check))
        walk_until(lambda: len({internet.serial(address) for address in addresses}) == 1)
        assert internet.orders() == 2
        internet.point_at(*addresses)
        for player in players:
            player.walk()
            assert player.state()["connections"] == 1, player.name
            player.picture("grown")
        places = [player.place() for player in players]
        site.admin("backup")

        # The name had only this node's address when they connected.
        kill(nodes[0])
        for player, place in zip(players, places):
            player.until(lambda state: state["connections"] > 1)
            assert player.place() == place
            player.walk()
        kill(*nodes)

    site.run("mv live-1/backups live/backup.key .; rm -r live live-*/")
    internet.point_at("10.0.0.11")
    kill(pebble)
    internet.start_authority(life_s=90 * 86400)
    site.run(f"""{init.replace("10.0.0.7", "10.0.0.11").replace("live", "new")} {ACME}
        marchland restore --from backups --identity backup.key --config new/node-1/node.toml --take-over""")
    site.node(1, "10.0.0.11", start, cluster="new")
    eventually(lambda: internet.serial("10.0.0.11") and health(site, "new").startswith("well"))

    # The players do not trust the new root yet.
    with godot:
        assert re.search("certificate .* is not trusted", godot.call("open", PAGES))
    with chromium:
        assert "ERR_CERT_AUTHORITY_INVALID" in chromium.call("open", PAGES)
        # A game's own site has another certificate, so there the library must name the cause.
        failures = chromium.call("fail", EDGE)
        assert failures["network"] == ["net::ERR_CERT_AUTHORITY_INVALID"]
        assert "certificate is not trusted" in failures["accounts"]
        assert "certificate is not trusted" in failures["client"]

    for player in players:
        player.trust(internet.roots)
    with godot, chromium:
        for player, place in zip(players, places):
            player.enter(PAGES, is_new=False)
            assert player.place() == place
            player.walk()
        for player in players:
            player.picture("restored")


def test_renewals_under_players_and_outages(site):
    internet = Internet(site)
    # The challenges reach only a node that does not order.
    internet.point_at("10.0.0.3")
    site.run(f"{manual('deploy.md', 'Three machines')[0]} {ACME}")
    nodes = {number: site.node(number, f"10.0.0.{number}") for number in (1, 2, 3)}
    eventually(lambda: re.search("without a certificate: .*refused.*next attempt", health(site), re.I))
    assert "certificate" in site.player("Ada", EDGE).entry["message"]

    pebble = internet.start_authority(life_s=150)
    serials = {eventually(lambda: internet.serial("10.0.0.3"))}
    eventually(lambda: "without a certificate" not in health(site))
    ada = site.player("Ada", EDGE)
    stop(nodes[1])
    kill(pebble)
    eventually(lambda: "cannot be renewed" in health(site))
    internet.start_authority(life_s=90 * 86400)
    renewed = eventually(lambda: {internet.serial("10.0.0.3")} - serials)
    site.node(1, "10.0.0.1")
    site.until_well(3)
    assert {internet.serial(f"10.0.0.{number}") for number in (1, 2, 3)} == renewed
    assert ada.leave()["connections"] == 1
    assert internet.orders() == 2


def test_an_earlier_folder_starts_and_is_told_what_it_lacks(site):
    site.run("marchland init --out live --hosts 10.0.0.1 --plain-text --no-backups")
    site.run("sed -i /^plain_text/d live/node-1/node.toml")
    site.node(1, "10.0.0.1")
    eventually(lambda: "passwords and tokens, and console tickets" in health(site) and site.player("Ada", "10.0.0.1"))
    assert "no recent backup" in site.admin("health", 1)
    eventually(lambda: site.admin("backup --out backups"))
    assert "no recent backup" not in site.admin("health", 1)
