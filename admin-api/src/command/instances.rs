//! `marchland admin instance`: the game's built-in service commands `instance.*`, with tables for people.

use std::collections::BTreeMap;
use std::io::Write;

use clap::{Args, Subcommand};
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{OutsideCall, ServiceOutcome};
use marchland_types::text::printable;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::CommandError;
use super::operations::{Ended, Terminal, random};
use super::output::table;
use crate::operations::OperateError;

#[derive(Clone, Debug, Subcommand)]
pub(super) enum InstanceCommand {
    /// Open an instance, unless one with this template and id is open, and wait until it is ready.
    #[command(after_help = "Example:\n  marchland admin instance spawn cave --param level=3 --id test")]
    Spawn {
        /// Name of the template.
        template: String,
        /// One of the template's parameters. Repeat it for each. Write a list or an object as JSON.
        #[arg(long = "param", value_name = "NAME=VALUE", value_parser = pair)]
        parameters: Vec<(String, String)>,
        /// The instance's id. [default: its serial number]
        #[arg(long, value_name = "NAME")]
        id: Option<String>,
        /// Repeating the command with this idempotency key shows its result, and opens nothing. [default: a random one]
        #[arg(long, value_name = "KEY")]
        once: Option<String>,
    },
    /// List the open instances.
    #[command(after_help = "Example:\n  marchland admin instance list --template cave --where boss=alive")]
    List {
        /// Only the instances of this template.
        #[arg(long, value_name = "NAME")]
        template: Option<String>,
        /// Only those with this property or parameter, or with this value of `players` or `state`. It can be repeated.
        #[arg(long = "where", value_name = "NAME=VALUE", value_parser = pair)]
        filter: Vec<(String, String)>,
    },
    /// Show one instance.
    Show(Named),
    /// Close an instance, and destroy everything in it. Its players return to where they entered.
    Despawn(Named),
    /// Set how many idle regions wait for instances. Regions that exist are never removed.
    Standbys {
        /// The number of regions. [default: the game's number]
        count: Option<u32>,
    },
}

#[derive(Args, Clone, Debug, Serialize)]
pub(super) struct Named {
    /// The instance's id.
    id: String,
    /// Its template. Required only if several templates have an instance with this id.
    #[arg(long, value_name = "NAME")]
    template: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Instance {
    template: String,
    id: String,
    serial: u64,
    region: u32,
    state: String,
    players: u32,
    parameters: BTreeMap<String, String>,
    properties: BTreeMap<String, String>,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Instances")]
pub(crate) struct Page {
    instances: Vec<Instance>,
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<String>,
    regions: u32,
    standbys: u32,
}

fn pair(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())).ok_or("expected NAME=VALUE")
}

impl<W: Write> Terminal<'_, W> {
    async fn ask_instances<T: DeserializeOwned>(
        &self,
        name: &str,
        arguments: Value,
        once: Option<String>,
    ) -> Result<T, CommandError> {
        let key = once.filter(|key| !key.is_empty()).map_or_else(random, Ok)?;
        let (name, arguments, target) =
            (format!("instance.{name}"), arguments.to_string(), Some(Target::Key(String::new())));
        let call = OutsideCall { idempotency_key: key.clone(), name, target, arguments, ..OutsideCall::default() };
        let reply = self.ask_service(&What::Call(call)).await?;
        let result = match reply.outcome() {
            ServiceOutcome::Done => serde_json::from_str(&reply.body).map_err(|_| OperateError::Refused(reply.body)),
            ServiceOutcome::NotFound => {
                Err(OperateError::Refused("the world's rules have no templates of instances".into()))
            }
            ServiceOutcome::Running | ServiceOutcome::Queued => {
                Err(OperateError::Unknown(format!("no result yet: see `health`; the idempotency key is {key}")))
            }
            ServiceOutcome::Refused | ServiceOutcome::Invalid | ServiceOutcome::Busy | ServiceOutcome::Failed => {
                Err(OperateError::Refused(printable(&reply.body)))
            }
        };
        Ok(result?)
    }

    pub(super) async fn instance(&mut self, command: &InstanceCommand) -> Ended {
        let instance = match command.clone() {
            InstanceCommand::Spawn { template, parameters, id, once } => {
                let arguments =
                    json!({ "template": template, "id": id, "parameters": BTreeMap::from_iter(parameters) });
                self.ask_instances("spawn", arguments, once).await?
            }
            InstanceCommand::Show(named) => self.ask_instances("show", json!(named), None).await?,
            InstanceCommand::Despawn(named) => {
                let closed = self.ask_instances("despawn", json!(named), None).await?;
                return self
                    .print(&closed, |it: &Instance| format!("despawned {} {}\n", it.template, printable(&it.id)));
            }
            InstanceCommand::Standbys { count } => {
                self.ask_instances::<Value>("standbys", json!({ "count": count }), None).await?;
                return self.print(&json!({ "standbys_wanted": count }), |done| {
                    let count = done["standbys_wanted"].as_u64();
                    let wanted = count.map_or("as many standbys as the game sets".into(), |n| format!("{n} standbys"));
                    format!("the world now keeps {wanted}; `instance list` shows how many there are\n")
                });
            }
            InstanceCommand::List { template, filter } => return self.list_instances(template, filter).await,
        };
        self.print(&instance, |instance| rows(std::slice::from_ref(instance)))
    }

    async fn list_instances(&mut self, template: Option<String>, filter: Vec<(String, String)>) -> Ended {
        let (filter, mut all) = (BTreeMap::from_iter(filter), Page::default());
        loop {
            let query = json!({ "template": template, "filter": filter, "after": all.next });
            let mut page: Page = self.ask_instances("list", query, None).await?;
            all.instances.append(&mut page.instances);
            all = Page { instances: all.instances, ..page };
            if all.next.is_none() {
                break;
            }
        }
        self.print(&all, |all| {
            let listed = if all.instances.is_empty() { "no instances match\n".into() } else { rows(&all.instances) };
            format!("{listed}\n{} regions for instances, {} on standby\n", all.regions, all.standbys)
        })
    }
}

fn rows(instances: &[Instance]) -> String {
    let pairs = |all: &BTreeMap<String, String>| {
        printable(&all.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" "))
    };
    let mut rows = table(&["template", "id", "state", "region", "players", "parameters", "properties"]);
    for it in instances {
        let (region, players) = (it.region.to_string(), it.players.to_string());
        let (parameters, properties) = (pairs(&it.parameters), pairs(&it.properties));
        rows.add_row([
            it.template.clone(),
            printable(&it.id),
            it.state.to_lowercase(),
            region,
            players,
            parameters,
            properties,
        ]);
    }
    format!("{rows}\n")
}
