"""A stand-in for the scheduler and the kubelet: it runs each pod's command and probes, and reports the pod's status."""

import base64
import json
import re
import shlex
import ssl
import subprocess
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import NamedTuple

from conftest import BINARY, HERE, http, kill

RESOLVER = f"nameserver {HERE}\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"
SERVER, TOKEN = f"https://{HERE}:6443", "only-for-this-test"
OPENER = urllib.request.build_opener(
    urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl._create_unverified_context())
)


def api(path, body=None, method=None):
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    url, headers = f"{SERVER}/api/v1/namespaces/default/{path}", {"Authorization": f"Bearer {TOKEN}"}
    data = body and json.dumps(body).encode()
    with OPENER.open(urllib.request.Request(url, data, headers | {"Content-Type": kind}, method=method)) as response:
        return json.load(response)


class Image(NamedTuple):
    binary: str = BINARY
    env: dict = {}
    mounts: list = []


class Pod:
    """Runs a pod's command with its environment and volumes, at a new address."""

    def __init__(self, kubelet, pod):
        self.kubelet, self.site, self.pod, (self.spec,) = kubelet, kubelet.site, pod["spec"], pod["spec"]["containers"]
        self.name, self.uid, self.labels = (pod["metadata"][key] for key in ["name", "uid", "labels"])
        self.image = kubelet.images.get(self.spec["image"], Image())
        self.address = f"10.0.0.{len(self.site.machines) + 1}"
        self.site.machine(self.address)
        volumes = {volume["name"]: self.volume(volume) for volume in self.pod["volumes"]}
        mounts = self.spec["volumeMounts"]
        self.mounts = [(volumes[it["name"]], it["mountPath"], "ro" if it.get("readOnly") else "rw") for it in mounts]
        self.deleted, self.is_ready, self.is_down, self.reported = threading.Event(), False, False, None
        api(f"pods/{self.name}/binding", {"metadata": {"name": self.name}, "target": {"name": "machine"}})
        self.start()

    def environment(self):
        env = {"KUBERNETES_SERVICE_HOST": HERE, "KUBERNETES_SERVICE_PORT": "6443", **self.image.env}
        for variable in self.spec.get("env", []):
            source = variable.get("valueFrom", {})
            if "fieldRef" in source:
                value = self.labels.get(source["fieldRef"]["fieldPath"].split("'")[1], "")
            elif key := source.get("configMapKeyRef"):
                found = api(f"configmaps?fieldSelector=metadata.name={key['name']}")["items"]
                if not found and key.get("optional"):
                    continue
                value = found[0]["data"][key["key"]]
            else:
                value = variable.get("value", "")
            env[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda name: env[name[1]], value)
        return env

    def service_account(self):
        """The volume that the API server adds to a pod with a token."""
        folder = self.site.folder / f"account-{self.address}"
        if not folder.exists():
            token = api(f"serviceaccounts/{self.pod['serviceAccountName']}/token", {"spec": {}})["status"]["token"]
            self.site.run(f"""mkdir {folder}; cp api-ca.crt {folder}/ca.crt; cd {folder}
                cat > token; printf default > namespace; chmod -R a+rX .""", input=token)
        return folder

    def volume(self, volume):
        if "projected" in volume:
            return self.service_account()
        secret = volume.get("secret")
        claim = secret or api(f"persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
        folder = self.site.folder / (f"{volume['name']}-{self.address}" if secret else claim["metadata"]["uid"])
        if not folder.exists():
            self.site.run(f"install -d -g 65532 -m 2770 {folder}")
        if not secret:
            (folder / "lost+found").mkdir(0o700, exist_ok=True)
            return folder
        data = api(f"secrets/{secret['secretName']}")["data"]
        for item in secret.get("items") or [{"key": key, "path": key} for key in data]:
            (folder / "next").write_bytes(base64.b64decode(data[item["key"]]))
            (folder / "next").chmod(secret["defaultMode"])
            (folder / "next").rename(folder / item["path"])
        return folder

    def command(self, words):
        mounts = self.mounts + self.image.mounts
        return self.site.container(self.address, words, self.env, mounts, RESOLVER, self.image.binary)

    def start(self):
        self.env = self.environment()
        self.has_started = "startupProbe" not in self.spec
        self.process = self.site.start(self.name, self.command(self.spec["command"] + self.spec["args"]))

    def crash(self):
        """The pod stays down until `is_down` is cleared."""
        self.is_down = True
        kill(self.process)

    def is_serving(self):
        try:
            return http(f"http://{self.address}:7201/readyz") is not None
        except urllib.error.HTTPError:
            return False

    def probe(self, kind):
        probe = self.spec[kind]
        try:
            if "exec" in probe:
                words = shlex.split(self.command(probe["exec"]["command"]))
                return subprocess.run(words, capture_output=True, timeout=probe["timeoutSeconds"]).returncode == 0
            port = next(it["containerPort"] for it in self.spec["ports"] if it["name"] == probe["httpGet"]["port"])
            return http(f"http://{self.address}:{port}{probe['httpGet']['path']}") is not None
        except (OSError, subprocess.TimeoutExpired) as error:
            reason = error.read().decode().strip() if isinstance(error, urllib.error.HTTPError) else error
            with open(self.site.folder / "probes.log", "a") as log:
                print(time.strftime("%T"), self.name, kind, reason, file=log)
            return False

    def report(self, phase, is_ready=False):
        state = "running" if self.process.poll() is None else "waiting" if phase == "Running" else "terminated"
        if self.reported != (phase, is_ready, state):
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}
            status = {"phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}], "conditions": [ready]}
            status["containerStatuses"] = [{"name": self.spec["name"], "ready": is_ready, "state": {state: {}}}]
            api(f"pods/{self.name}/status", {"status": status}, "PATCH")
            self.reported, self.is_ready = (phase, is_ready, state), is_ready

    def run(self):
        self.report("Running")
        while not self.deleted.wait(self.spec.get("readinessProbe", {}).get("periodSeconds", 0.5)):
            code = self.process.poll()
            if code is not None and self.pod["restartPolicy"] == "Never":
                return self.report("Failed" if code else "Succeeded")
            if code is not None:
                self.report("Running")
                if not self.is_down:
                    self.start()
            elif "readinessProbe" in self.spec:
                self.has_started = self.has_started or self.probe("startupProbe")
                self.report("Running", self.has_started and self.probe("readinessProbe"))
            else:
                self.report("Running", True)
        if "lifecycle" in self.spec:
            self.kubelet.stopped.wait(self.spec["lifecycle"]["preStop"]["sleep"]["seconds"])
        self.process.terminate()
        self.report("Failed" if self.process.wait(self.pod["terminationGracePeriodSeconds"]) else "Succeeded")
        # The pod's controller may have removed it already.
        with suppress(OSError):
            api(f"pods/{self.name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}}, "DELETE")


class Kubelet:
    def __init__(self, site):
        self.site, self.images, self.known = site, {}, {}
        self.stopped, self.threads = threading.Event(), ThreadPoolExecutor(64)
        self.tasks = [self.threads.submit(self.run)]

    def run(self):
        secrets = None
        while not self.stopped.wait(0.3):
            listed = {it["metadata"]["uid"]: it for it in api("pods")["items"]}
            listed = {uid: it for uid, it in listed.items() if "deletionTimestamp" not in it["metadata"]}
            for uid in self.known.keys() - listed.keys():
                self.known[uid].deleted.set()
            # A pod, or its secret, may be deleted at any time.
            with suppress(urllib.error.HTTPError):
                for uid in listed.keys() - self.known.keys():
                    self.known[uid] = Pod(self, listed[uid])
                    self.tasks.append(self.threads.submit(self.known[uid].run))
                before, secrets = secrets, api("secrets?fieldSelector=type=Opaque")["items"]
                for uid in listed if before != secrets else []:
                    for volume in self.known[uid].pod["volumes"]:
                        self.known[uid].volume(volume)

    def pods(self, component):
        """The pods that are not being deleted, by name. Raises the error of any failed thread."""
        for task in filter(lambda it: it.done() and it.exception(), self.tasks):
            raise RuntimeError("the kubelet has failed") from task.exception()
        pods = [it for it in list(self.known.values()) if it.labels["app.kubernetes.io/component"] == component]
        return sorted((it for it in pods if not it.deleted.is_set()), key=lambda it: it.name)

    def stop(self):
        self.stopped.set()
        self.tasks[0].exception()
        for pod in self.known.values():
            pod.crash()
            pod.deleted.set()
        self.threads.shutdown()
