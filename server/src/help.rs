//! Groups the commands in `--help` by the role of their user, which clap cannot do by itself.

use std::fmt::Write as _;

use clap::Command;

const ROLES: [(&str, &[&str]); 5] = [
    ("Develop a game", &["up", "new", "dev", "generate", "schema", "time-zones", "vendor"]),
    ("Test a game", &["drill", "size", "bots", "bench", "replay"]),
    ("Run a cluster", &["init", "node", "publish", "admin", "verify", "certs"]),
    ("Recover a world", &["restore", "recover", "fork"]),
    ("Ship to players", &["manifest", "launcher"]),
];
const WIDTH_MAX: usize = 100;

/// Replaces the list of commands in the help of `program`.
pub(crate) fn by_role(program: Command) -> Command {
    let role_of = |name: &str| ROLES.iter().position(|(_, names)| names.contains(&name)).unwrap_or(ROLES.len());
    let mut commands = Vec::from_iter(program.get_subcommands().filter(|command| !command.is_hide_set()));
    commands.sort_by_key(|command| role_of(command.get_name()));
    let ordered = commands.into_iter().enumerate().map(|(at, command)| command.clone().display_order(at));
    // One list is rendered and then cut, so that all groups have the same columns.
    let mut list = Command::new("list").subcommands(ordered).help_template("{subcommands}").max_term_width(WIDTH_MAX);
    let style = program.get_styles().get_header();
    let mut text = String::new();
    let mut role = None;
    for line in list.render_help().to_string().lines() {
        let name = line.get(2..).and_then(|line| line.split(' ').next()).filter(|name| !name.is_empty());
        if let Some(new) = name.map(role_of).filter(|new| role != Some(*new)) {
            let heading = ROLES.get(new).map_or("Other commands", |(heading, _)| heading);
            let _ = writeln!(text, "\n{style}{heading}:{style:#}");
            role = Some(new);
        }
        let _ = writeln!(text, "{line}");
    }
    let options = format!("{style}Options:{style:#}\n{{options}}{{after-help}}");
    program.help_template(format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n{text}\n{options}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_listed_once_under_its_role() {
        let commands = ["restore", "completions", "up", "new"].map(|name| Command::new(name).about("Does it"));
        let help = by_role(Command::new("marchland").subcommands(commands)).render_help().to_string();
        let words = help.lines().filter_map(|line| line.trim().split("  ").next()).filter(|word| !word.is_empty());
        let roles = ["Develop a game:", "up", "new", "Recover a world:", "restore", "Other commands:", "completions"];
        assert_eq!(Vec::from_iter(words.skip(1).take(roles.len())), roles, "{help}");
    }
}
