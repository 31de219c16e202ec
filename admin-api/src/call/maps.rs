//! A game's further maps, which the registry of instances knows by name.
//! `ask` is as for [`Call::run`](super::Call::run).

use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{OperateReply, ServiceRequest, service_request};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::kept::{in_services, refused};
use crate::operations::OperateError;

const LIST: &str = "instance.maps";

#[derive(Serialize, Deserialize)]
pub(crate) struct Map {
    pub(crate) name: String,
    /// `None` until its first visitor comes.
    pub(crate) region: Option<u32>,
    pub(crate) players: u32,
    #[serde(default)]
    pub(crate) is_closed: bool,
}

#[derive(Deserialize)]
struct Page {
    maps: Vec<Map>,
    next: Option<String>,
}

/// Ordered by name.
pub(crate) async fn list<F>(ask: &impl Fn(What) -> F) -> Result<Vec<Map>, OperateError>
where
    F: Future<Output = Result<OperateReply, OperateError>>,
{
    let commands: Vec<Value> =
        match ask(What::Service(ServiceRequest { what: Some(service_request::What::List(true)) })).await {
            // The game has no services.
            Err(OperateError::Refused(_)) => Vec::new(),
            reply => serde_json::from_str(&reply?.service.unwrap_or_default().body).unwrap_or_default(),
        };
    let (mut maps, mut next) = (Vec::new(), commands.iter().any(|it| it["name"] == LIST).then(String::new));
    while let Some(after) = next {
        let page = in_services(ask, LIST, json!({ "after": after }).to_string()).await?;
        let page: Page = serde_json::from_str(&page).map_err(refused)?;
        maps.extend(page.maps);
        next = page.next;
    }
    Ok(maps)
}

/// The region of a map, which is opened if nobody has visited it yet.
pub(super) async fn open<F>(ask: &impl Fn(What) -> F, name: &str) -> Result<u32, OperateError>
where
    F: Future<Output = Result<OperateReply, OperateError>>,
{
    #[derive(Deserialize)]
    struct Opened {
        region: u32,
    }
    let map = list(ask).await?.into_iter().find(|map| map.name.to_lowercase() == name.to_lowercase());
    let map = map.ok_or_else(|| refused(format!("there is no map {name:?}; `admin maps` lists them")))?;
    let opened = in_services(ask, "instance.spawn", json!({ "template": map.name }).to_string()).await?;
    serde_json::from_str(&opened).map(|Opened { region }| region).map_err(refused)
}
