//! The three requests that the guard makes to Kubernetes, as its pod's service account.

use std::path::Path;

use marchland_discovery::outgoing::direct_agent;
use marchland_types::text;
use serde_json::{Value, json};

/// The chart also names this folder's `ca.crt` in `SSL_CERT_FILE`.
const ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const LABEL: &str = "marchland/eviction";
const NOT_FOUND: u16 = 404;

#[derive(Debug, thiserror::Error)]
pub(super) enum KubernetesError {
    #[error("{0} is not set: this command runs only in a pod")]
    Outside(&'static str),
    #[error("cannot read the service account's {0}: {1}")]
    Account(&'static str, std::io::Error),
    #[error("the request to Kubernetes for {path} failed: {reason}")]
    Request { path: String, reason: String },
    #[error("Kubernetes answered {status} for {path}: {message}")]
    Refused { path: String, status: u16, message: String },
}

pub(super) struct Pod {
    pub(super) name: String,
    uid: Value,
    /// The value of its label, which chooses its disruption budget.
    pub(super) eviction: Option<String>,
    /// Whether its container runs. A pod that keeps crashing is in the phase `Running` all the same.
    pub(super) is_running: bool,
    pub(super) is_terminating: bool,
}

/// `None` if there is no such pod.
pub(super) fn pod(name: String) -> Result<Option<Pod>, KubernetesError> {
    let pod = match request(&format!("pods/{name}"), None) {
        Err(KubernetesError::Refused { status: NOT_FOUND, .. }) => return Ok(None),
        reply => reply?,
    };
    let mut containers = pod["status"]["containerStatuses"].as_array().into_iter().flatten();
    // A service mesh adds containers.
    let is_running = containers.any(|it| it["name"] == "marchland" && it["state"]["running"].is_object());
    let metadata = &pod["metadata"];
    Ok(Some(Pod {
        name,
        uid: metadata["uid"].clone(),
        eviction: metadata["labels"][LABEL].as_str().map(str::to_owned),
        is_running,
        is_terminating: metadata["deletionTimestamp"].is_string(),
    }))
}

/// Fails if another pod has taken the name.
pub(super) fn label(pod: &Pod, eviction: &str) -> Result<(), KubernetesError> {
    let patch = json!({ "metadata": { "uid": pod.uid, "labels": { LABEL: eviction } } });
    request(&format!("pods/{}", pod.name), Some(("application/merge-patch+json", patch))).map(drop)
}

/// Uses server-side apply, because a role can limit that to one name, unlike a `POST`.
pub(super) fn record_world(name: &str) -> Result<(), KubernetesError> {
    let record = json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": { "name": name },
        "data": { "exists": "true" },
    });
    let path = format!("configmaps/{name}?fieldManager=marchland-guard&force=true");
    request(&path, Some(("application/apply-patch+yaml", record))).map(drop)
}

/// A `GET`, or a `PATCH` with this content type and body. It blocks the thread.
fn request(path: &str, patch: Option<(&str, Value)>) -> Result<Value, KubernetesError> {
    let variable = |name| std::env::var(name).map_err(|_| KubernetesError::Outside(name));
    let file = |name| text::read(&Path::new(ACCOUNT).join(name)).map_err(|error| KubernetesError::Account(name, error));
    let (host, port) = (variable("KUBERNETES_SERVICE_HOST")?, variable("KUBERNETES_SERVICE_PORT")?);
    let host = if host.contains(':') { format!("[{host}]") } else { host };
    let url = format!("https://{host}:{port}/api/v1/namespaces/{}/{path}", file("namespace")?.trim());
    // The kubelet replaces the token before it expires.
    let bearer = format!("Bearer {}", file("token")?.trim());
    let agent = direct_agent(&[]);
    let reply = match patch {
        None => agent.get(url).header("authorization", bearer).call(),
        Some((kind, body)) => {
            agent.patch(url).header("authorization", bearer).content_type(kind).send(body.to_string())
        }
    };
    let failed = |reason: String| KubernetesError::Request { path: path.to_owned(), reason };
    let mut reply = reply.map_err(|error| failed(error.to_string()))?;
    let body = reply.body_mut().read_to_string().map_err(|error| failed(error.to_string()))?;
    let body = serde_json::from_str::<Value>(&body).map_err(|error| failed(error.to_string()))?;
    if !reply.status().is_success() {
        let message = body["message"].as_str().unwrap_or_default().to_owned();
        return Err(KubernetesError::Refused { path: path.to_owned(), status: reply.status().as_u16(), message });
    }
    Ok(body)
}
