"""The realm moves like any other group, and `health` covers it and the edges."""

import urllib.error

import pytest
from conftest import eventually, http, kill, stop
from worlds import account, launch, realm_hosts, second_world

ZONES = "--zones a,a,b,b,c,c"


def is_spread(site):
    return sorted((node - 1) // 2 for node in realm_hosts(site)) == [0, 1, 2]


def lose_first_zone(site, nodes):
    eventually(lambda: is_spread(site) and "handing_off" not in site.admin("operation list --json"))
    ada = account("10.0.0.3", "ada")
    kill(nodes[1], nodes[2])
    assert eventually(lambda: account("10.0.0.3", "ada")) == ada


def test_accounts_survive_a_zone_and_are_repaired(site):
    nodes = launch(site, 6, ZONES)
    eventually(lambda: site.admin("world replicas 3 --repair-after 10s"))
    lose_first_zone(site, nodes)
    eventually(lambda: len(realm_hosts(site)) == 3)


def test_other_worlds_and_edges_follow_replaced_machines(site):
    nodes = launch(site, 3)
    site.admin("node invite 10.0.0.9 --edge")
    followers = [second_world(site), site.node(1000, "10.0.0.9")]
    ada = eventually(lambda: account("10.0.0.21", "ada"))
    for old, new in [(1, 4), (2, 5), (3, 6)]:
        site.admin(f"node invite 10.0.0.{new}")
        nodes[new] = site.node(new, f"10.0.0.{new}")
        eventually(lambda: site.admin(f"node remove {old}"))
        stop(nodes[old])
    kill(*followers)
    eventually(lambda: "node 1000: the edge has not reported" in site.admin("--world aurora health", 1))
    site.node(1001, "10.0.0.21")
    edge = site.node(1000, "10.0.0.9")
    eventually(lambda: account("10.0.0.21", "ada") == account("10.0.0.9", "ada") == ada)
    site.until_well(4)
    stop(edge)
    assert "the edge was stopped" in site.admin("health")

    site.admin("node safe-to-stop 4 --wait 60")
    assert http("http://10.0.0.4:7201/safe-to-stop/any").startswith("safe")
    kill(nodes[4])
    assert "NOT SAFE" in site.admin("node safe-to-stop 5", 1)
    with pytest.raises(urllib.error.HTTPError, match="503"):
        http("http://10.0.0.5:7201/safe-to-stop")
    site.admin("node safe-to-stop 4 --wait 60")
    assert "no node 7" in site.admin("node safe-to-stop 7", 1)


def test_health_names_a_node_with_another_accounts_key(site):
    stop(launch(site, 3)[2])
    site.run("openssl rand -hex 32 > live-2/accounts.key")
    site.node(2, "10.0.0.2")
    eventually(lambda: "node 2: sign-ins from other nodes are refused" in site.admin("health", 1))
