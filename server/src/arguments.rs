//! Parses the command line, and checks every path in it before a command uses or quotes it.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::error::ErrorKind;
use clap::{ArgMatches, Parser};
use marchland_types::output::eprintln;

use crate::config::{BadPath, PathKind, check_path};

/// Options that name an existing file, and that a secret could be given to by mistake.
const CREDENTIALS: [&str; 6] = ["authority", "certificate", "config", "consul_token_file", "key", "token_file"];

/// Options that have no effect in this server, by subcommand. They stay valid for the scripts that pass them.
pub(crate) type Ignored = &'static [(&'static str, &'static [&'static str])];

/// Exits with a usage error if the arguments are not acceptable. Hides `ignored` options, and warns if one is given.
pub(crate) fn parse<P: Parser>(arguments: impl IntoIterator<Item = OsString>, ignored: Ignored) -> P {
    try_parse(arguments.into_iter().collect(), ignored).unwrap_or_else(|error| error.exit())
}

fn try_parse<P: Parser>(arguments: Vec<OsString>, ignored: Ignored) -> Result<P, clap::Error> {
    // PEM begins with dashes, so the parser would quote it as an unknown option.
    if arguments.iter().any(|argument| argument.to_string_lossy().contains("-----BEGIN")) {
        return Err(refusal("an argument", BadPath::Secret));
    }
    let ignored = || ignored.iter().flat_map(|(command, options)| options.iter().map(move |option| (command, option)));
    let hide = |all: clap::Command, (command, option): (&&str, &&str)| {
        all.mut_subcommand(command, |command| command.mut_arg(option, |option| option.hide(true)))
    };
    let matches = ignored().fold(crate::help::by_role(P::command()), hide).try_get_matches_from(arguments)?;
    for (command, option) in ignored() {
        if matches.subcommand_matches(command).is_some_and(|given| given.contains_id(option)) {
            eprintln!(
                "warning: --{} has no effect, because this game defines its world in code",
                option.replace('_', "-")
            );
        }
    }
    check_paths(&matches)?;
    P::from_arg_matches(&matches)
}

fn check_paths(matches: &ArgMatches) -> Result<(), clap::Error> {
    for name in matches.ids().map(clap::Id::as_str) {
        let kind = if CREDENTIALS.contains(&name) { PathKind::Credentials } else { PathKind::Other };
        // An error here means that the argument has another type.
        for path in matches.try_get_many::<PathBuf>(name).ok().flatten().into_iter().flatten() {
            let refuse = |bad| refusal(&format!("the `{}` argument", name.replace('_', "-")), bad);
            check_path(Path::new(""), path, kind).map_err(refuse)?;
        }
    }
    matches.subcommand().map_or(Ok(()), |(_, matches)| check_paths(matches))
}

fn refusal(what: &str, bad: BadPath) -> clap::Error {
    clap::Error::raw(ErrorKind::ValueValidation, format!("{what} {bad}\n"))
}
