//! `marchland admin dashboard`.

use std::io::{IsTerminal, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use clap::{Args, Subcommand, value_parser};
use marchland_os::{Access, OPEN_URL, replace_file};
use marchland_types::output::error_line;

use super::endpoint::EndpointArgs;
use super::operations::{Ended, Terminal};
use crate::client::Worlds;
use crate::http::escape;
use crate::sign_in::{SignedIn, link, sign_in};
use crate::{MINUTES_MAX, worlds};

#[derive(Clone, Debug, Args)]
pub(super) struct DashboardArgs {
    /// Lifetime of the ticket, in minutes.
    #[arg(long, global = true, default_value_t = 60, value_parser = value_parser!(u32).range(1..=MINUTES_MAX.into()))]
    minutes: u32,
    /// Only print the link. This is the default if the output is not a terminal and $BROWSER is not set.
    #[arg(long)]
    no_open: bool,
    #[command(subcommand)]
    command: Option<DashboardCommand>,
}

#[derive(Clone, Debug, Subcommand)]
enum DashboardCommand {
    /// Create a ticket with your name and role, for the console and the HTTP API. It replaces your previous ticket.
    SignIn,
    /// Revoke your ticket.
    SignOut,
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn dashboard(&mut self, args: &DashboardArgs, endpoint: &EndpointArgs) -> Ended {
        let minutes = if matches!(args.command, Some(DashboardCommand::SignOut)) { 0 } else { args.minutes };
        let others = if args.command.is_none() { self.other_worlds(endpoint, minutes).await } else { Vec::new() };
        let mut signed_in = sign_in(self.cluster, minutes).await?;
        if args.command.is_none()
            && let Some(link) = link(&signed_in, &others)
        {
            if !args.no_open && !self.json {
                open(&link, &endpoint.secret_file()?.with_file_name("console.html"));
            }
            signed_in.pages[0] = link;
        }
        self.print(&signed_in, |it| {
            let first = it.ticket.as_ref().map_or("signed out".to_owned(), |ticket| format!("ticket {ticket}"));
            [&[first][..], &it.pages, &it.unreached].concat().join("\n") + "\n"
        })
    }

    /// A world that refuses or is down is left out: the console is needed most when something is broken.
    async fn other_worlds(&self, endpoint: &EndpointArgs, minutes: u32) -> Vec<(u32, SignedIn)> {
        let mut signed_in = Vec::new();
        let listed = tokio::time::timeout(std::time::Duration::from_secs(2), worlds::list(self.cluster)).await;
        for world in listed.into_iter().flatten().flatten().filter(|world| !world.edges.is_empty()) {
            let Ok(other) = endpoint.connect(Worlds::Named(&world.name)).await else { continue };
            if other.nodes.iter().all(|node| self.cluster.nodes.iter().all(|own| own.address() != node.address())) {
                signed_in.extend(sign_in(&other.current().await, minutes).await.ok().map(|it| (world.world, it)));
            }
        }
        signed_in
    }
}

/// Other users can read a command line, so the browser gets a private page that redirects to the link.
fn open(link: &str, page: &Path) {
    let default = std::io::stdout().is_terminal().then(|| (OPEN_URL[0].into(), &OPEN_URL[1..]));
    let Some((program, options)) = std::env::var_os("BROWSER").map(|program| (program, &[][..])).or(default) else {
        return;
    };
    // A node has supplied the address, and the page could lead to any file or script.
    if !link.starts_with("http://") && !link.starts_with("https://") {
        return;
    }
    let html = format!("<!doctype html><meta http-equiv=refresh content=\"0; url={}\">\n", escape(link));
    let started = replace_file(page, html.as_bytes(), Access::Private).and_then(|()| {
        let mut browser = Command::new(&program);
        browser.args(options).arg(std::path::absolute(page)?);
        browser.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()
    });
    if let Err(error) = started {
        error_line(format_args!("cannot open {} with {program:?}: {error}; open a link yourself", page.display()));
    }
}
