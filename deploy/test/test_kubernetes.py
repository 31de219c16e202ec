"""Follows docs/kubernetes.md with a real API server, controllers and CoreDNS. Only the kubelet is a stand-in."""

import base64
import json
import re

from conftest import HERE, ROOT, commands, eventually, http, kill, stop

RESOLVER = f"nameserver {HERE}\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"


def start_control_plane(site):
    site.run(f"""ln -s {ROOT}/deploy .; openssl genrsa -out accounts.key 2048
        echo only-for-this-test,admin,1,system:masters > tokens
        kubectl config set-cluster test --server https://{HERE}:6443 --insecure-skip-tls-verify
        kubectl config set-credentials admin --token only-for-this-test
        kubectl config set-context test --cluster test --user admin; kubectl config use-context test""")
    site.start("etcd", "etcd")
    site.start("apiserver", f"""kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address {HERE}
        --cert-dir certs --token-auth-file tokens --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer test
        --service-account-key-file accounts.key --service-account-signing-key-file accounts.key""")
    eventually(lambda: site.run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted"))
    site.start("controllers", """kube-controller-manager --kubeconfig .kube/config --leader-elect=false --secure-port 0
        --controllers statefulset,deployment,replicaset,job,endpoint,endpointslice,serviceaccount""")
    site.coredns(". {\nkubernetes cluster.local {\nkubeconfig .kube/config test\n}\n}")


class Pod:
    """Runs a pod's command with its environment and volumes, at a new address."""

    def __init__(self, site, pod):
        self.site, self.name, (self.spec,) = site, pod["metadata"]["name"], pod["spec"]["containers"]
        self.address, self.env = f"10.0.0.{len(site.machines) + 1}", {}
        for variable in self.spec.get("env", []):
            label = variable.get("valueFrom") and variable["valueFrom"]["fieldRef"]["fieldPath"].split("'")[1]
            value = pod["metadata"]["labels"].get(label, "") if label else variable["value"]
            self.env[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda name: self.env[name[1]], value)
        volumes = {volume["name"]: self.volume(volume) for volume in pod["spec"]["volumes"]}
        mounts = self.spec["volumeMounts"]
        self.mounts = [(volumes[it["name"]], it["mountPath"], "ro" if it.get("readOnly") else "rw") for it in mounts]
        self.process = site.start(self.name, self.command(self.spec["command"] + self.spec["args"]))
        status = json.dumps({"status": {"phase": "Running", "podIP": self.address, "podIPs": [{"ip": self.address}]}})
        site.run(f"kubectl patch pod {self.name} --subresource status --patch '{status}'")

    def volume(self, volume):
        secret = volume.get("secret")
        folder = self.site.folder / (f"at-{self.address}" if secret else volume["persistentVolumeClaim"]["claimName"])
        self.site.run(f"install -d -g 65532 -m 2770 {folder}")
        if not secret:
            self.site.run(f"kubectl get pvc {folder.name}; install -d -m 700 {folder}/lost+found")
            return folder
        data = json.loads(self.site.run(f"kubectl get secret {secret['secretName']} -o json"))["data"]
        for item in secret.get("items") or [{"key": key, "path": key} for key in data]:
            (folder / item["path"]).write_bytes(base64.b64decode(data[item["key"]]))
            (folder / item["path"]).chmod(secret["defaultMode"])
        return folder

    def command(self, words):
        return self.site.container(self.address, words, self.env, self.mounts, RESOLVER)

    def probe(self, kind):
        get = self.spec[kind]["httpGet"]
        port = next(port["containerPort"] for port in self.spec["ports"] if port["name"] == get["port"])
        return http(f"http://{self.address}:{port}{get['path']}")


def test_the_chart(site):
    started = set()

    def start(component, count):
        """Starts the pods that the controllers have created since the last call."""
        def new():
            pods = json.loads(site.run(f"kubectl get pods -l app.kubernetes.io/component={component} -o json"))["items"]
            pods = [pod for pod in pods if pod["metadata"]["uid"] not in started]
            return len(pods) == count and pods

        pods = eventually(new)
        started.update(pod["metadata"]["uid"] for pod in pods)
        return [Pod(site, pod) for pod in pods]

    def until_well():
        eventually(lambda: all(pod.probe("livenessProbe") and pod.probe("readinessProbe") for pod in nodes + edges))
        words = health.split(" -- ")[1].split()
        eventually(lambda: site.run(nodes[0].command(words)).startswith(f"well: {len(nodes)} of {len(nodes)}"))

    start_control_plane(site)
    init, install, health = commands("kubernetes.md", "Installing")
    site.run(init)
    for values in ["", "-f live/helm-aurora.json --set players.tlsSecret=tls,edges.count=null,nodes.storageClass=ssd"]:
        site.run(f"""helm lint --strict deploy/helm/marchland {values}
            helm template deploy/helm/marchland {values} | kubectl apply --dry-run=server --warnings-as-errors -f -""")
    site.run(install)
    nodes, edges = start("nodes", 3), start("edges", 2)
    until_well()
    assert f" {nodes[0].name} " in health
    site.player("Bo", edges[1].address).leave()
    ada = site.player("Ada", *(edge.address for edge in edges))

    kill(*(pod.process for pod in nodes))
    site.run("kubectl delete pods -l app.kubernetes.io/component=nodes --wait=false")
    nodes = start("nodes", 3)
    until_well()
    stop(edges.pop(0).process)

    site.run("\n".join(commands("kubernetes.md", "Adding a node")))
    nodes += start("nodes", 1)
    until_well()
    assert ada.leave()["sessions"] == 1

    backup, restore, _wait, resume = commands("kubernetes.md", "Backups")
    site.run(backup)
    assert start("backup", 1)[0].process.wait(120) == 0
    site.run(restore)
    stop(*(pod.process for pod in nodes + edges))
    assert start("restore", 1)[0].process.wait(120) == 0
    site.run(resume)
    nodes, edges = start("nodes", 4), start("edges", 2)
    eventually(lambda: site.run(nodes[0].command("marchland admin node add 4".split())))
    until_well()
    assert site.player("Ada", edges[0].address).entry == {"character": 2}
