//! Decides which backup a command means. Where there is a real choice, it leaves that to the operator.

use crate::history::Branch;
use crate::{Backup, History, Manifest, Source};

/// What a command knows about the world that it wants.
#[derive(Clone, Copy, Debug)]
pub enum Wanted<'a> {
    /// Nothing, so the store must have only one.
    Any,
    /// The names and machines in a configuration. They may be new, or have been used for another world.
    Configured(&'a Source),
    /// The world is running, and its next backup would look like this.
    Running(&'a Manifest),
}

pub(crate) enum Undecided<'a> {
    /// Nothing fits. This is the oldest backup that was considered.
    None(Option<Backup<'a>>),
    Worlds(Vec<Backup<'a>>),
    Times(Vec<Backup<'a>>),
}

/// The newest backup of the wanted world, or the one that has its state at a Unix time.
pub(crate) fn select<'a>(
    backups: &'a [(u32, Manifest)],
    wanted: Wanted<'a>,
    at_ms: Option<u64>,
) -> Result<Backup<'a>, Undecided<'a>> {
    let configured = match wanted {
        Wanted::Any => None,
        Wanted::Configured(source) => Some(source.clone()),
        Wanted::Running(draft) => {
            let history = History::new(backups).with_draft(draft);
            match among(&history, &[history.live()], at_ms) {
                Err(Undecided::None(None)) => Some(draft.source()),
                selected => return selected,
            }
        }
    };
    let history = History::new(backups);
    among(&history, &candidates(&history, configured.as_ref()), at_ms)
}

fn candidates<'a, 'b>(history: &'b History<'a>, configured: Option<&Source>) -> Vec<&'b Branch<'a>> {
    let has_name =
        |branch: &Branch<'_>, world: &Source| branch.source.id == world.id && branch.source.name == world.name;
    let mut heads = history.heads();
    if let Some(world) = configured {
        // The cluster's name is not compared, because it is easily forgotten on new machines.
        let had_name = |head: &&Branch<'a>| history.with_predecessors(head).iter().any(|it| has_name(it, world));
        if heads.iter().any(had_name) {
            heads.retain(had_name);
        }
    }
    let is_beaten =
        |other: &Branch<'_>| heads.iter().any(|it| has_name(it, &other.source) && beats(it, other, configured));
    heads.iter().copied().filter(|head| !is_beaten(head)).collect()
}

/// Whether an operator clearly means `one`, and not its namesake.
fn beats(one: &Branch<'_>, other: &Branch<'_>, configured: Option<&Source>) -> bool {
    let has_names = |it: &Branch<'_>| configured.is_some_and(|world| !world.is_named_otherwise(&it.source));
    let has_machines = |it: &Branch<'_>| configured.is_some_and(|world| world.shares_a_node(&it.source));
    let fit = |it: &Branch<'_>| (has_names(it), has_names(it) && has_machines(it));
    match (one.is_copy(), other.is_copy()) {
        (false, true) => fit(one) >= fit(other),
        (true, true) => fit(one) > fit(other),
        // Staging machines may have to take production's place.
        (true, false) => false,
        // The configuration alone is not enough. Its machines may have started empty, or run a rehearsal.
        (false, false) if fit(one) <= fit(other) => false,
        (false, false) if one.is_related_to(other) || other.last().manifest.era.is_some() => {
            one.last().manifest.era < other.last().manifest.era
                && one.last().number > other.last().number
                && one.is_related_to(other)
        }
        (false, false) => {
            one.first().number < other.first().number
                && one.last().manifest.characters >= other.last().manifest.characters
        }
    }
}

fn among<'a>(history: &History<'a>, heads: &[&Branch<'a>], at_ms: Option<u64>) -> Result<Backup<'a>, Undecided<'a>> {
    let mut found = Vec::from_iter(heads.iter().flat_map(|head| match at_ms {
        Some(at_ms) => at_time(history, head, at_ms),
        None => Vec::from_iter(path(history, head).pop()),
    }));
    found.sort_by_key(|backup| backup.number);
    found.dedup_by_key(|backup| backup.number);
    match found[..] {
        [only] => Ok(only),
        [] => {
            let considered = heads.iter().flat_map(|head| path(history, head));
            Err(Undecided::None(considered.min_by_key(|backup| backup.manifest.taken_ms)))
        }
        _ if heads.len() == 1 => Err(Undecided::Times(found)),
        _ => Err(Undecided::Worlds(found)),
    }
}

/// The backups of the states that a branch has passed through, oldest first.
fn path<'a>(history: &History<'a>, head: &Branch<'a>) -> Vec<Backup<'a>> {
    let up_to =
        |(branch, cut): (&Branch<'a>, u64)| branch.written().into_iter().filter(move |it| it.manifest.cut <= cut);
    history.ancestry(head).into_iter().flat_map(up_to).collect()
}

fn at_time<'a>(history: &History<'a>, head: &Branch<'a>, at_ms: u64) -> Vec<Backup<'a>> {
    let path = path(history, head);
    let mut found = current_at(&path, at_ms);
    let last = found.last().copied();
    let ends_lineage = |last: Backup<'_>| {
        path.iter().rfind(|it| it.manifest.lineage == last.manifest.lineage).is_some_and(|it| it.number == last.number)
            && last.manifest.lineage != head.source.lineage
    };
    if last.is_none_or(ends_lineage) {
        // The time may fall into play that a restore has undone. The operator may want that back, or not.
        let replaced = history.with_predecessors(head).into_iter().flat_map(|it| current_at(&it.written(), at_ms));
        found.extend(replaced.filter(|it| last.is_none_or(|last| it.manifest.taken_ms > last.manifest.taken_ms)));
    }
    found
}

/// The backup that was the newest at a time. There can be several if a clock has passed that time twice.
fn current_at<'a>(backups: &[Backup<'a>], at_ms: u64) -> Vec<Backup<'a>> {
    let mut certain = Vec::new();
    let mut possible = Vec::new();
    for (index, backup) in backups.iter().enumerate() {
        let Some(age_ms) = at_ms.checked_sub(backup.manifest.taken_ms) else { continue };
        match backups.get(index + 1).map(|next| next.manifest) {
            Some(next) if next.taken_ms <= at_ms => {}
            // Either the world was stopped, or its clock jumped over the time.
            Some(next)
                if next.steady_ms.zip(backup.manifest.steady_ms).is_some_and(|(end, start)| start + age_ms > end) =>
            {
                possible.push(*backup);
            }
            Some(_) | None => certain.push(*backup),
        }
    }
    if certain.is_empty() { possible } else { certain }
}
