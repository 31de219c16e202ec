//! The arguments and output of `marchland publish`. The caller reads the game's files, and compares its schemas.

use std::io::{IsTerminal, Write};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use futures::future::LocalBoxFuture;
use indicatif::ProgressBar;
use marchland_proto::storage::Publication;
use marchland_types::output::Stdout;
use marchland_types::text::printable;
use serde::Serialize;

use super::direct::reason;
use super::endpoint::EndpointArgs;
use super::output::{put, table};
use super::{CommandError, Outcome, exit_if_usage};
use crate::client::AdminCluster;
use crate::files::Files;
use crate::status::timestamp;
use crate::upgrade::Rules;
use crate::upgrade::publish::{self, Plan, PublishError, Published, Source};

/// Arguments of `marchland publish`.
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:\n  \
    marchland publish --profile ../live --reason 'cheaper potions'\n  \
    marchland publish --profile ../live --back\n  \
    marchland publish --export patch.bundle\n\n\
    Run it in the game's folder, except with --list, --back or --from.\n\
    Exit code 0: every region has the rules. 1: nothing was changed, or some regions kept their rules.")]
pub struct PublishArgs {
    #[command(flatten)]
    endpoint: EndpointArgs,
    /// Do not ask before publishing.
    #[arg(long, short)]
    yes: bool,
    /// Try the rules and print what they would change, but change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Do not take a backup first, although the world has a backup schedule.
    #[arg(long)]
    no_backup: bool,
    /// Reason to record in the audit log.
    #[arg(long, default_value = "", hide_default_value = true, value_parser = reason)]
    reason: String,
    /// List what was published, when and by whom.
    #[arg(long, conflicts_with_all = ["back", "yes", "dry_run", "no_backup", "reason"])]
    list: bool,
    /// Publish the rules of an earlier publication again. [default: the one before the last]
    #[arg(long, value_name = "NUMBER")]
    back: Option<Option<u64>>,
    /// Check the game and write it to this file instead of publishing it.
    #[arg(long, value_name = "FILE")]
    #[arg(conflicts_with_all = ["list", "back", "from", "yes", "dry_run", "no_backup", "reason", "json"])]
    pub export: Option<PathBuf>,
    /// Publish a file that --export wrote. `-` is standard input.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["list", "back"])]
    pub from: Option<PathBuf>,
    /// Print one JSON document and nothing else.
    #[arg(long)]
    json: bool,
}

/// Returns what would break clients of the first schema, or why the second is of another game.
pub type CompareSchemas = fn(&str, &str) -> Result<Vec<String>, String>;

#[derive(Serialize)]
struct Listed {
    number: u64,
    rules: Rules,
    at: String,
    by: String,
    reason: String,
}

#[derive(Serialize)]
struct Answer<'a> {
    #[serde(flatten)]
    plan: &'a Plan,
    breaks_clients: &'a [String],
    dry_run: bool,
    #[serde(flatten)]
    published: Published,
}

fn listed(Publication { number, version, at_ms, actor, reason }: Publication) -> Listed {
    Listed { number, rules: version.unwrap_or_default().into(), at: timestamp(at_ms), by: actor, reason }
}

fn history(all: &[Listed]) -> String {
    if all.is_empty() {
        return "nothing was published: the world runs the rules of its server\n".into();
    }
    let mut rows = table(&["number", "published", "by", "rules", "reason"]);
    for it in all {
        rows.add_row([
            it.number.to_string(),
            it.at.clone(),
            printable(&it.by),
            it.rules.to_string(),
            printable(&it.reason),
        ]);
    }
    format!("{rows}\n")
}

/// A game can have thousands.
const RESOURCES_SHOWN_MAX: usize = 100;

fn preview(plan: &Plan, breaks_clients: &[String]) -> String {
    let mut text = plan.patch.to_string();
    let (resources, scripts): (Vec<_>, Vec<_>) = plan.scripts.iter().partition(|(path, _)| path.ends_with(".tres"));
    for (path, change) in scripts {
        text += &format!("script {}: {change}\n", printable(path));
    }
    for (path, change) in resources.iter().take(RESOURCES_SHOWN_MAX) {
        text += &format!("resource {}: {change}\n", printable(path));
    }
    if resources.len() > RESOURCES_SHOWN_MAX {
        text += &format!("{} more resources differ; --json lists them\n", resources.len() - RESOURCES_SHOWN_MAX);
    }
    for change in breaks_clients {
        text += &format!("warning: this breaks clients that were generated earlier: {}\n", printable(change));
    }
    for region in &plan.halted {
        text += &format!("warning: {region} is halted. Its entry is skipped if it fails. No backup is taken first\n");
    }
    text + &match (plan.first, plan.unchanged) {
        (true, _) => format!("the world will start with rules {}\n", plan.rules),
        (_, true) => format!("the world has these files already: rules {}\n", plan.rules),
        _ if plan.regions == 0 => format!("only comments, layout or unused files differ: rules {} stay\n", plan.rules),
        _ if plan.regions == 1 => format!("1 region of {} will get rules {}\n", printable(&plan.world), plan.rules),
        _ => format!("{} regions of {} will get rules {}\n", plan.regions, printable(&plan.world), plan.rules),
    }
}

fn ending(Answer { plan, dry_run, published, .. }: &Answer<'_>) -> String {
    let backup = published.backup.map(|backup| format!("backup {backup} has the world as it was before\n"));
    backup.unwrap_or_default()
        + &match (&published.failure, published.operation) {
            (Some(failure), _) => format!("{}\n", printable(failure)),
            (None, Some(operation)) => format!("published rules {} in operation {operation}\n", plan.rules),
            (None, None) if *dry_run => "dry run: nothing was changed\n".into(),
            (None, None) => String::new(),
        }
}

fn refused(why: impl Into<String>) -> CommandError {
    PublishError::Refused(why.into()).into()
}

/// The publication with this number, or else the one before the last.
async fn earlier(cluster: &AdminCluster, number: Option<u64>) -> Result<Publication, CommandError> {
    let mut all = publish::list(cluster).await?.into_iter();
    let found = match number {
        Some(number) => all.find(|it| it.number == number),
        None => all.nth_back(1),
    };
    found.ok_or_else(|| refused("the world does not keep that publication: see `publish --list`"))
}

impl PublishArgs {
    /// Whether it needs a game's files, from the current folder or from a bundle.
    #[must_use]
    pub fn needs_files(&self) -> bool {
        !self.list && self.back.is_none()
    }

    /// Runs the command, and prints its answer to standard output.
    pub fn print(&self, files: Files, compare: CompareSchemas) -> LocalBoxFuture<'_, Result<Outcome, CommandError>> {
        Box::pin(async move { self.run(files, compare, &mut Stdout).await.map_err(exit_if_usage) })
    }

    async fn run(&self, files: Files, compare: CompareSchemas, out: &mut impl Write) -> Result<Outcome, CommandError> {
        let cluster = self.endpoint.world().await?;
        if self.list {
            let all = Vec::from_iter(publish::list(&cluster).await?.into_iter().map(listed));
            put(out, self.json, &all, |all| history(all))?;
            return Ok(Outcome::Well);
        }
        self.endpoint.announce(cluster.name())?;
        let (source, reason) = match self.back {
            Some(number) => {
                let Publication { number, version, at_ms, .. } = earlier(&cluster, number).await?;
                if !self.json {
                    writeln!(out, "going back to publication {number} of {}", timestamp(at_ms))?;
                }
                let reason = if self.reason.is_empty() { format!("back to {number}") } else { self.reason.clone() };
                (Source::Back(version.unwrap_or_default()), reason)
            }
            None => (Source::Files(files), self.reason.clone()),
        };
        let plan = publish::build(&cluster, source).await?;
        let [old, new] = &plan.schemas;
        let breaks_clients = if plan.first { Vec::new() } else { compare(old, new).map_err(refused)? };
        let plan = self.with_progress(async |seen| plan.try_world(&cluster, seen).await).await?;
        if !self.json {
            out.write_all(preview(&plan, &breaks_clients).as_bytes()).and_then(|()| out.flush())?;
        }
        let mut published = Published::default();
        if !self.dry_run && !plan.unchanged {
            self.confirm()?;
            published =
                self.with_progress(async |seen| plan.carry_out(&cluster, !self.no_backup, &reason, seen).await).await?;
        }
        let answer = Answer { plan: &plan, breaks_clients: &breaks_clients, dry_run: self.dry_run, published };
        put(out, self.json, &answer, ending)?;
        Ok(if answer.published.failure.is_none() { Outcome::Well } else { Outcome::Wrong })
    }

    async fn with_progress<T>(&self, work: impl AsyncFnOnce(&dyn Fn(&str)) -> T) -> T {
        let bar = if self.json { ProgressBar::hidden() } else { ProgressBar::new_spinner() };
        bar.enable_steady_tick(Duration::from_millis(100));
        let result = work(&|note| bar.set_message(printable(note))).await;
        bar.finish_and_clear();
        result
    }

    fn confirm(&self) -> Result<(), CommandError> {
        if self.yes {
            return Ok(());
        }
        if self.json || !std::io::stdin().is_terminal() {
            return Err(refused("nobody can be asked to confirm: add --yes"));
        }
        eprint!("Publish? [y/N] ");
        let typed = std::io::stdin().lines().next().transpose()?.unwrap_or_default();
        let agrees = ["y", "yes"].iter().any(|yes| typed.trim().eq_ignore_ascii_case(yes));
        if agrees { Ok(()) } else { Err(refused("it was not confirmed")) }
    }
}
