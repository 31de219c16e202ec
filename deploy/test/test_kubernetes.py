"""Follows docs/kubernetes.md with a real API server, controllers and CoreDNS. Only the kubelet is a stand-in."""

import json
import os
import shlex
import signal
import time
import urllib.error

import pytest
from conftest import BINARY, HERE, PATIENCE_S, ROOT, commands, eventually, http, plant_a_tree
from kubelet import SERVER, TOKEN, Image, Kubelet, api

UPGRADE = "helm upgrade aurora deploy/helm/marchland --reuse-values"
OLD, NEW = "example.com/mygame:1", "example.com/mygame:2"
RELEASED = "ed9004f"
# Longer than an unchecked rollout takes to delete its next pod.
WAIT_S = 20


def manual(heading):
    return commands("kubernetes.md", heading)


INIT, INSTALL, HEALTH = manual("Installing")


@pytest.fixture
def gate():
    """With MaxUnavailableStatefulSet, Kubernetes 1.34 rolls pods out as early releases of 1.35 do."""
    return "false"


with_and_without_gate = pytest.mark.parametrize("gate", ["false", "true"], ids=["gate-off", "gate-on"])


@pytest.fixture
def control_plane(site, gate):
    site.run(f"""ln -s {ROOT}/deploy .; openssl genrsa -out accounts.key 2048; {INIT}
        new="openssl req -x509 -newkey rsa:2048 -nodes"; $new -subj /CN=authority -keyout api-ca.key -out api-ca.crt
        $new -subj /CN=api -CA api-ca.crt -CAkey api-ca.key -keyout api.key -out api.crt \\
            -addext subjectAltName=IP:{HERE} -addext basicConstraints=CA:FALSE
        echo {TOKEN},admin,1,system:masters > tokens
        kubectl config set-cluster test --server {SERVER} --insecure-skip-tls-verify
        kubectl config set-credentials admin --token {TOKEN}
        kubectl config set-context test --cluster test --user admin; kubectl config use-context test""")
    gates = f"--feature-gates MaxUnavailableStatefulSet={gate}"
    site.start("etcd", "etcd")
    site.start("apiserver", f"""kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address {HERE}
        --tls-cert-file api.crt --tls-private-key-file api.key --authorization-mode RBAC {gates}
        --token-auth-file tokens --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer test
        --service-account-key-file accounts.key --service-account-signing-key-file accounts.key""")
    levels = " ".join(f"pod-security.kubernetes.io/{mode}=restricted" for mode in ["enforce", "warn"])
    eventually(lambda: site.run(f"kubectl label namespace default {levels}"))
    site.start("controllers", f"""kube-controller-manager --kubeconfig .kube/config --leader-elect=false --secure-port 0
        --controllers statefulset,deployment,replicaset,job,endpoint,endpointslice,serviceaccount
        --controllers disruption,garbagecollector,pvc-protection {gates}""")


class Cluster(Kubelet):
    def do(self, *lines, **options):
        """Runs lines of the manual, and returns the output of the last."""
        for line in lines:
            if line.startswith("kubectl exec"):
                _, _, name, _, *words = shlex.split(line)
                line = eventually(lambda: [it for it in self.pods("nodes") if it.name == name])[0].command(words)
            output = self.site.run(line, **options)
        return output

    def until_well(self, count=3):
        """Waits for the end of any rollout, and returns the nodes."""
        def is_rolled_out():
            nodes = get(self.site, "statefulset aurora")
            assert nodes["status"].get("observedGeneration") == nodes["metadata"]["generation"]
            revisions = [it.labels["controller-revision-hash"] for it in self.pods("nodes")]
            assert revisions == [nodes["status"]["updateRevision"]] * count
            for pod in self.pods("nodes") + self.pods("edges"):
                assert pod.is_ready and pod.probe("livenessProbe"), f"{pod.name} is not ready"
            return True

        eventually(is_rolled_out)
        eventually(lambda: self.do(HEALTH).startswith(f"well: {count} of {count}"))
        return self.pods("nodes")

    def until_evictable(self, *numbers):
        eventually(lambda: [it.name for it in self.pods("nodes") if can_evict(it.name)] == names(*numbers))

    def node_images(self):
        return [it.spec["image"] for it in self.pods("nodes")]

    def player(self, name):
        return self.site.player(name, *(it.address for it in self.pods("edges")))


@pytest.fixture
def cluster(site, control_plane):
    site.coredns(". {\nkubernetes cluster.local {\nkubeconfig .kube/config test\n}\n}")
    cluster = Cluster(site)
    yield cluster
    cluster.stop()


@pytest.fixture
def two_rules(site, cluster):
    """Two maps give one binary different rules. Neither is the built-in map, whose inn an upgrade cannot remove."""
    site.run(f"""cp -r {ROOT}/games/frontier/content .
        sed '/<object id="1" type="ore"/d' content/aurora.tmx > content/mined.tmx; chmod -R a+rX content""")
    mounts = [(site.folder / "content", "/content", "ro")]
    for image, name in [(OLD, "aurora"), (NEW, "mined")]:
        cluster.images[image] = Image(env={"MARCHLAND_WORLD__MAP": f"/content/{name}.tmx"}, mounts=mounts)


def get(site, what):
    return json.loads(site.run(f"kubectl get {what} -o json"))


def names(*numbers):
    return [f"aurora-{number}" for number in numbers]


def is_recorded():
    return api("configmaps?fieldSelector=metadata.name=aurora-world")["items"]


def can_evict(name):
    try:
        return api(f"pods/{name}/eviction?dryRun=All", {"apiVersion": "policy/v1", "kind": "Eviction",
                                                        "metadata": {"name": name}})
    except urllib.error.HTTPError as error:
        assert error.code == 429
        return False


def test_templates(site, control_plane):
    """No pod runs, so this one is quick."""
    def is_checked(options):
        return "name: aurora-check" in site.run(f"{UPGRADE} --dry-run=server {options}")

    full = "-f live/helm-aurora.json --set players.tlsSecret=tls,edges.count=null,nodes.storageClass=ssd"
    for values in ["--set players.proxies={10.0.0.0/8},players.type=ClusterIP,backup.encryptTo={a}", full]:
        site.run(f"""helm lint --strict deploy/helm/marchland {values}
            helm template deploy/helm/marchland {values} | kubectl apply --dry-run=server --warnings-as-errors -f -""")
    site.run(f"""{INSTALL} --set nodes.nodeSelector.pool=game,nodes.resources.limits.memory=1Gi \
        --set 'nodes.tolerations[0].key=game'""")
    assert is_checked(f"--set image={NEW}")
    for values in ["nodes.count=1", "nodes.safeToStop=false", "nodes.updateStrategy=OnDelete", "restore=1"]:
        assert not is_checked(f"--set image={NEW},{values}"), values

    rewrite, _ = manual("Changing settings")
    site.run(f"{manual('Adding a node')[0]}; {rewrite}")
    assert not is_checked("-f live/helm-aurora.json"), "neither a new node nor a new certificate restarts a pod"
    for file in ["live/node-1/node.toml", "live/node-2/node.toml"]:
        site.run(f"cp {file} saved; printf '[edge]\\nthreads = 1\\n' >> {file}; {rewrite}; cp saved {file}")
        assert is_checked("-f live/helm-aurora.json"), file
    assert "nodes.storage was not applied" in site.run(f"{UPGRADE} --set nodes.storage=50Gi")

    attempts = set()
    for backup in ["99", "newest", "newest"]:
        site.run(f"{UPGRADE} --set restore={backup}")
        (restore,) = get(site, "jobs")["items"]
        attempts.add(restore["metadata"]["uid"])
    assert len(attempts) == 3
    template = "helm template deploy/helm/marchland --set players.plainText=true,backup.unencrypted=true"
    assert "--backup=1051200\n" in site.run(f"echo 'restore: 1051200' | {template} -f -")
    assert "--encrypt-to=" + site.run("cat live/backup.pub").strip() in str(get(site, "cronjob aurora-backup"))
    for job in [restore, get(site, "cronjob aurora-backup")["spec"]["jobTemplate"]]:
        pod = job["spec"]["template"]["spec"]
        assert (pod["nodeSelector"], pod["tolerations"]) == ({"pool": "game"}, [{"key": "game"}])
        assert pod["containers"][0]["resources"]["limits"] == {"memory": "1Gi"}
    assert not is_checked(f"--set restore=,image={NEW}"), "a stopped world must be able to start"

    bucket = "backup.to=s3://studio/live,backup.credentialsSecret=s3,backup.keySecret=key,backup.encryptTo={a,b}"
    site.run(f"{UPGRADE} --set '{bucket}'")
    pods = {it["kind"]: it["spec"]["template"]["spec"] for it in get(site, "jobs,statefulsets")["items"]}
    restore, node = (pods[kind]["containers"][0] for kind in ["Job", "StatefulSet"])
    assert restore["envFrom"] == node["envFrom"] == [{"secretRef": {"name": "s3"}}]
    assert restore["args"][1:3] == ["--from=s3://studio/live", "--identity=/etc/backups/backup.key"]
    assert {"name": "MARCHLAND_BACKUP__ENCRYPT_TO", "value": "a,b"} in node["env"]
    assert "envFrom" not in str(get(site, "deployments")) and not get(site, "cronjobs")["items"]


@with_and_without_gate
def test_the_update_strategy_can_be_changed(site, control_plane):
    site.run(INSTALL)
    for strategy in ["OnDelete", "RollingUpdate", "OnDelete"]:
        site.run(f"{UPGRADE} --no-hooks --set nodes.updateStrategy={strategy}")


def test_plain_text_needs_an_explicit_option(site):
    site.run(f"ln -s {ROOT}/deploy .; {INIT}")
    template = "helm template deploy/helm/marchland -f live/helm-aurora.json"
    for values in ["", "--set-string players.plainText=false"]:
        assert "plain text" in site.run(f"{template} {values}", 1)
    proxy = "--set players.proxies={10.0.0.0/8}"
    assert "players.type=ClusterIP" in site.run(f"{template} {proxy}", 1)
    for values, is_plain, kind in [
        ("--set players.tlsSecret=tls", "false", "LoadBalancer"),
        (f"{proxy},players.type=ClusterIP", "false", "ClusterIP"),
        ("--set players.plainText=true", "true", "LoadBalancer"),
    ]:
        manifests = site.run(f"{template} {values}")
        assert manifests.count(f'MARCHLAND_PLAIN_TEXT, value: "{is_plain}"') == 2 and f"type: {kind}" in manifests


def test_unencrypted_backups_need_an_explicit_option(site):
    template = "helm template deploy/helm/marchland -f live/helm-aurora.json --set players.tlsSecret=tls"
    bucket = "--set backup.to=s3://studio/live,backup.credentialsSecret=s3"
    key = site.run(f"ln -s {ROOT}/deploy .; {INIT} > /dev/null; cat live/backup.pub").strip()
    assert "kind: CronJob" in site.run(template) and f"--encrypt-to={key}" in site.run(template)
    assert f'MARCHLAND_BACKUP__ENCRYPT_TO, value: "{key}"' in site.run(f"{template} {bucket}")

    site.run(f"rm -r live; {INIT} --backup-to s3://studio/live; {template} {bucket}")

    site.run(f"rm -r live; {INIT} --no-backups")
    for values in ["", bucket]:
        assert "backup.encryptTo" in site.run(f"{template} {values}", 1)
        site.run(f"{template} {values} --set backup.unencrypted=true")
    assert "CronJob" not in site.run(f"{template} --set backup.schedule=")


def test_lost_volumes_start_no_empty_world(site, cluster):
    """Uses neither hooks nor `lookup`, as some GitOps tools do."""
    apply = INSTALL.replace("helm install", "helm template") + " | kubectl apply -f -"
    cluster.do(apply)
    eventually(lambda: len(cluster.pods("nodes")) == 3 and cluster.pods("guard"))
    first, _, late = cluster.pods("nodes")
    late.crash()
    time.sleep(WAIT_S)
    assert not is_recorded()
    first.crash()
    first.is_down = late.is_down = False
    cluster.until_well()
    cluster.player("Ada").leave()
    eventually(is_recorded)
    account = "--as system:serviceaccount:default:aurora-guard"
    for request in ["create configmaps", "get secrets", f"patch pod/{cluster.pods('edges')[0].name}"]:
        site.run(f"kubectl auth can-i {request} {account}", 1)

    cluster.do("kubectl scale statefulset aurora --replicas 0")
    cluster.do("kubectl delete pvc -l app.kubernetes.io/component=nodes", apply)
    for name in names(1, 2, 3):
        eventually(lambda: "no reachable node knows that world" in (site.folder / f"{name}.log").read_text())
    assert not any(it.is_ready for it in cluster.pods("nodes"))

    cluster.do(*manual("Lost volumes"))
    cluster.until_well()
    eventually(is_recorded)


def test_only_a_broken_node_is_evicted(site, cluster):
    cluster.do(INSTALL)
    first, second, third = cluster.until_well()
    cluster.until_evictable(1, 2, 3)

    # A machine has died, and Kubernetes does not know yet.
    first.probe = lambda kind: True
    first.process.send_signal(signal.SIGSTOP)
    cluster.until_evictable(1)
    assert first.is_ready
    del first.probe

    first.crash()
    eventually(lambda: not first.is_ready)
    cluster.until_evictable(1)
    assert can_evict(cluster.pods("guard")[0].name), "the guard may be on the broken node's machine"

    third.crash()
    cluster.until_evictable(1, 3)
    # The startup probe now keeps this pod unready, although the world needs it.
    third.is_down = False
    eventually(third.is_serving)
    cluster.until_evictable(1)
    assert not third.is_ready

    api("pods/aurora-1/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "aurora-1"}})
    eventually(first.deleted.is_set)
    assert cluster.until_well()[1:] == [second, third]
    cluster.until_evictable(1, 2, 3)

    # One eviction uses up the budget at once.
    api("pods/aurora-2/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "aurora-2"}})
    assert not can_evict("aurora-1") and not can_evict("aurora-3")


def test_a_lost_majority_makes_no_running_pod_unready(site, cluster):
    """Kubernetes 1.37 would delete every unready pod of the old revision."""
    cluster.do(INSTALL)
    first, second, third = cluster.until_well()
    second.crash()
    third.crash()
    eventually(lambda: not first.is_serving())
    time.sleep(WAIT_S / 2)
    assert first.is_ready and not can_evict("aurora-1")


def test_a_world_grows_and_is_restored(site, cluster):
    cluster.do(INSTALL)
    nodes = cluster.until_well()
    cluster.player("Bo").leave()
    ada = cluster.player("Ada")
    for pod in nodes:
        pod.crash()
    cluster.do("kubectl delete pods -l app.kubernetes.io/component=nodes")
    nodes = cluster.until_well()
    cluster.do(f"kubectl delete pod {cluster.pods('edges')[0].name}", *manual("Adding a node"))
    assert cluster.until_well(4)[:3] == nodes
    assert ada.leave()["sessions"] == 1

    backup, key, restore, finished, succeeded, resume = manual("Backups")
    cluster.do(backup, key, "kubectl wait --for condition=complete --timeout 100s job/aurora-backup-now")
    cluster.do(restore.replace("newest", "99"), finished)
    site.run(succeeded, code=1)
    cluster.do(f"{restore} --set 'restoreArgs[0]=--accounts-of-backup=1'", finished, succeeded)
    assert cluster.pods("restore")[0].spec["args"][-1] == "--accounts-of-backup=1"
    cluster.do(resume)
    cluster.until_well(4)
    assert cluster.player("Ada").entry == ada.entry

    cluster.do("helm uninstall aurora")
    eventually(lambda: not get(site, "pods -l app.kubernetes.io/component!=backup")["items"])


def test_the_stock_image_runs_a_published_game(site, cluster):
    game = site.folder / "mygame"
    export, send = commands("publishing.md", "Kubernetes and Compose")[:2]
    send, bundle = send.replace("exec -i", "exec").split(" '<' ")

    def publish():
        site.run(export, cwd=game)
        with open(game / bundle) as file:
            return cluster.do(send, stdin=file, input=None)

    site.run(f"rm -r live; marchland new mygame --gdscript; cd mygame; {INIT}; mv live ..")
    cluster.do(INSTALL)
    eventually(lambda: len(cluster.pods("nodes")) == 3)
    assert "the world will start" in publish()
    nodes = cluster.until_well()
    ada = cluster.player("Ada")
    solid_tiles = plant_a_tree(game)
    assert "published rules" in publish()
    pages = [f"http://{pod.address}:7201/play/map.json" for pod in nodes + cluster.pods("edges")]
    eventually(lambda: len({http(page) for page in pages}) == 1)
    assert cluster.until_well() == nodes
    seen = ada.leave()
    assert (seen["connections"], seen["solidTiles"]) == (1, solid_tiles)

    backup, key, restore, finished, succeeded, resume = manual("Backups")
    cluster.do(backup, key, "kubectl wait --for condition=complete --timeout 100s job/aurora-backup-now")
    cluster.do(restore, finished, succeeded, resume)
    cluster.until_well()
    assert "has these files already" in publish()
    assert cluster.player("Ada").entry == ada.entry


def test_a_world_grows_after_shrinking(cluster):
    cluster.do(INSTALL)
    nodes = cluster.until_well()
    cluster.do(*manual("Adding a node"))
    cluster.until_well(4)
    cluster.do(*manual("Removing a node"))
    cluster.until_well()
    cluster.do(*manual("Adding a node"))
    eventually(lambda: cluster.do("kubectl exec aurora-1 -- marchland admin node add 4"))
    assert cluster.until_well(4)[:3] == nodes


@with_and_without_gate
def test_a_rollout_waits_while_another_pod_is_down(site, cluster):
    cluster.do(INSTALL)
    first, second, third = cluster.until_well()
    ada = cluster.player("Ada")
    first.crash()
    rewrite, apply = manual("Changing settings")
    site.run(f"printf '[edge]\\nthreads = 1\\n' | tee -a live/node-?/node.toml; {rewrite}")
    helm = site.start("helm", apply)
    time.sleep(WAIT_S)
    assert helm.poll() is None and cluster.pods("nodes") == [first, second, third]
    assert second.is_ready and third.is_ready and not can_evict("aurora-2")
    first.is_down = False
    assert helm.wait(PATIENCE_S) == 0

    # The same failure in the middle of the rollout.
    third.process.wait(PATIENCE_S)
    first.crash()
    eventually(lambda: len(cluster.pods("nodes")) == 3 and cluster.pods("nodes")[2].is_serving())
    time.sleep(WAIT_S)
    assert cluster.pods("nodes")[:2] == [first, second]
    cluster.player("Bo").leave()
    first.is_down = False
    assert not {first, second, third} & set(cluster.until_well())
    assert ada.leave()["sessions"] == 1


@pytest.mark.parametrize("partition", [1, 0])
def test_old_rules_run_until_the_world_is_upgraded(cluster, two_rules, partition):
    cluster.do(INSTALL)
    first = cluster.until_well()[0]
    eventually(lambda: can_evict("aurora-1"))
    begin, upgrade, *finish = manual("New rules")
    cluster.do(begin.replace("partition=1", f"partition={partition}"))
    eventually(lambda: cluster.node_images() == [OLD, NEW, NEW] and cluster.pods("nodes")[1].is_serving())
    ada = cluster.player("Ada")
    time.sleep(WAIT_S)
    assert cluster.pods("nodes")[0] is first and not can_evict("aurora-1")
    cluster.player("Bo").leave()
    assert json.loads(cluster.do(f"{upgrade} --json"))["changed"] > 0
    if partition:
        cluster.do(*finish)
    cluster.until_well()
    assert cluster.node_images() == [NEW] * 3 and ada.leave()["sessions"] == 1


@with_and_without_gate
def test_new_rules_can_be_withdrawn(cluster, two_rules):
    cluster.do(INSTALL)
    cluster.until_well()
    cluster.do(manual("New rules")[0])
    eventually(lambda: cluster.node_images() == [OLD, NEW, NEW])
    cluster.do("kubectl delete pod aurora-1")
    eventually(lambda: cluster.node_images() == [OLD, NEW, NEW])
    cluster.do(*manual("Withdrawing new rules"))
    cluster.until_well()
    assert cluster.node_images() == [OLD] * 3
    cluster.player("Ada").leave()


def test_new_rules_on_four_nodes(cluster, two_rules):
    cluster.do(f"rm -r live; {INIT} --grid 2x2", INSTALL)
    cluster.until_well()
    cluster.do(*manual("Adding a node"))
    cluster.until_well(4)
    begin, *steps, finish = manual("New rules on more than three nodes")
    cluster.do(begin)
    for node in "4321":
        check, delete, upgrade = (line.replace("4", node) for line in steps)
        cluster.do(check, delete)
        if node == "4":
            eventually(lambda: can_evict("aurora-1"))
        eventually(lambda: cluster.do(upgrade))
        if node == "4":
            # Only node 4 has the new rules. All nodes are ready, so only the guard can protect it.
            eventually(lambda: all(it.is_ready for it in cluster.pods("nodes")) and not can_evict("aurora-4"))
        cluster.player("Ada").leave()
    cluster.do(finish)
    cluster.until_well(4)
    eventually(lambda: can_evict("aurora-4"))


def test_a_broken_world_is_repaired(cluster):
    cluster.do(INSTALL)
    first, *others = cluster.until_well()
    first.crash()
    begin, delete, finish = manual("Repairing a broken world")
    cluster.do(begin, delete)
    assert cluster.pods("nodes")[-2:] == others
    cluster.do(finish)
    assert not set(others) & set(cluster.until_well())


def test_volumes_grow_without_a_restart(site, cluster):
    kind = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "ssd"}}
    site.run("kubectl create -f -", input=json.dumps(kind | {"provisioner": "test", "allowVolumeExpansion": True}))
    cluster.do(f"{INSTALL} --set nodes.storageClass=ssd")
    nodes = cluster.until_well()
    for pod in nodes:
        api(f"persistentvolumeclaims/data-{pod.name}/status", {"status": {"phase": "Bound"}}, "PATCH")
    cluster.do(*manual("Larger volumes"), *manual("Adding a node"))
    assert cluster.until_well(4)[:3] == nodes
    claims = get(site, "pvc -l app.kubernetes.io/component=nodes")["items"]
    assert [it["spec"]["resources"]["requests"]["storage"] for it in claims] == ["50Gi"] * 4


def test_a_world_of_one_node_is_updated(site, cluster):
    site.run(r"""rm -r live/node-[23]; sed -Ezi 's/\[\[members\]\]\ngrpc = "aurora-[23][^[]*//g; s/replicas = 3//' \
        live/node-*/node.toml""")
    cluster.do(manual("Changing settings")[0], INSTALL)
    before = cluster.until_well(1)
    cluster.do(f"{UPGRADE} --set image={OLD}.1")
    assert cluster.until_well(1) != before
    eventually(lambda: can_evict("aurora-1") and is_recorded())


@pytest.mark.parametrize("options", [
    f"--set image={OLD}.1",
    "--set nodes.safeToStop=false",
    f"--set image={OLD}.1,nodes.updateStrategy=OnDelete --server-side=false",
], ids=["new-image", "same-image", "on-delete"])
def test_the_released_chart_is_upgraded(site, cluster, options):
    """MARCHLAND_RELEASED_BIN names a binary of that release. Without it, only the chart is old."""
    git = f"git -c safe.directory='*' -C {ROOT}"
    if not site.run(f"{git} rev-parse --quiet --verify {RELEASED} || true"):
        pytest.skip("needs the repository's history")
    # That chart sets neither, so a later binary would report the world as at risk.
    env = {"MARCHLAND_PLAIN_TEXT": "true", "MARCHLAND_BACKED_UP_WITHIN": "1d"}
    released = cluster.images[OLD] = Image(os.environ.get("MARCHLAND_RELEASED_BIN", BINARY), env)
    site.run(f"""mkdir released; {git} archive {RELEASED} deploy/helm | tar -xC released
        rm -r live; {INIT.replace("marchland", released.binary)}; {INSTALL.replace("deploy/", "released/deploy/")}""")
    before = cluster.until_well()
    key = site.run("marchland admin backup keygen --out backup.key | grep -o 'age1[a-z0-9]*'").split()[0]
    cluster.do(f"{UPGRADE} {options} --set players.plainText=true,backup.encryptTo={{{key}}}")
    if "OnDelete" in options:
        cluster.do(*manual("Repairing a broken world")[1:])
    assert not set(before) & set(cluster.until_well())
    if "image" in options:
        eventually(is_recorded)
    cluster.player("Ada").leave()
