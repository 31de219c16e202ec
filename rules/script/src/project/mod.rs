//! Chooses the files that make up a game, by Godot's conventions.
//!
//! Every script outside `addons/` is compiled. A script in there is compiled only if the rules use it, so the plugins
//! of the editor and the code of clients never stop a build.

mod addons;
mod art;
mod outline;
mod paths;
mod usage;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use marchland_gdscript::{Mentions, Program, Project, Source, compile_project};

pub use self::addons::shared_addons;
pub use self::art::ArtReference;
pub(crate) use self::art::art_of;
use self::outline::{Outline, own_uid, uids_in};
pub use self::paths::{IGNORE_FILE, RULES_FOLDER, SHARED_FOLDER, is_game_file};
pub(crate) use self::paths::{Kind, has_extension, inner_path, is_map_file, is_tileset_file};
use self::paths::{is_addon, is_shared};
use self::usage::Usage;
use crate::api::CLASSES;
use crate::mistake::{Mistake, Mistakes};
use crate::stubs;

/// The names with which a script can read the path of a resource.
const PATH_READERS: [&str; 2] = ["resource_path", "get_path"];

/// The chosen files of a game, compiled.
pub(crate) struct Chosen<'a> {
    pub(crate) program: Program,
    pub(crate) sources: Vec<Source>,
    pub(crate) project: Project,
    /// Maps, tables and resources, by their game paths.
    pub(crate) content: BTreeMap<&'a str, Cow<'a, [u8]>>,
}

struct Script {
    source: Result<Source, Mistake>,
    mentions: Mentions,
}

/// All files that Godot's editor would see. The keys are inner paths, unless a field says otherwise.
#[derive(Default)]
struct Tree<'a> {
    scripts: BTreeMap<&'a str, Script>,
    resources: BTreeMap<&'a str, Outline<'a>>,
    tables: BTreeMap<&'a str, &'a [u8]>,
    /// Of each of the above.
    game_paths: BTreeMap<&'a str, &'a str>,
    binaries: BTreeSet<&'a str>,
    /// The maps and tables in `content/`.
    content: BTreeMap<&'a str, &'a [u8]>,
    /// The script of each `class_name`. The game's own scripts hide those of addons.
    classes: BTreeMap<String, &'a str>,
    /// The game paths of the files that have each uid.
    owners: BTreeMap<String, BTreeSet<&'a str>>,
    /// It has the uids with one owner, and no resources.
    project: Project,
}

/// Compiles the game from files with their game paths.
pub(crate) fn compile<'a>(files: impl IntoIterator<Item = (&'a str, &'a [u8])>) -> Result<Chosen<'a>, Mistakes> {
    let tree = Tree::of(files)?;
    let own = || tree.scripts.keys().copied().filter(|path| !is_addon(path));
    let mut usage = tree.usage(own(), false);
    let mut compiled = tree.compile(&usage);
    // A name that is also that of an addon's class can mean something else, so a game that needs no addon gets none.
    let follows_names = compiled.is_err();
    if follows_names
        && let wider = tree.usage(own(), true)
        && wider != usage
    {
        compiled = tree.compile(&wider);
        usage = wider;
    }
    let mut chosen = compiled?;
    let mut tried = BTreeSet::new();
    while let Some(script) = usage.optional.iter().copied().find(|script| tried.insert(*script)) {
        let wider = tree.usage(usage.scripts.iter().copied().chain([script]), follows_names);
        // If it is refused, its resources stay references.
        if let Ok(with_script) = tree.compile(&wider) {
            chosen = with_script;
            usage = wider;
        }
    }
    tree.check_binaries(&usage)?;
    tree.check_shared(&usage, &chosen)?;
    Ok(chosen)
}

/// The resources among the packed files, which have their game paths.
pub(crate) fn resources_of<'a>(files: impl Iterator<Item = (&'a str, &'a [u8])>) -> BTreeMap<String, Arc<str>> {
    let resources = files.filter(|(path, _)| match Kind::of(path) {
        Some(Kind::Resource) => true,
        Some(Kind::Table) => has_extension(path, &["json"]),
        Some(Kind::Script | Kind::Content | Kind::Sidecar | Kind::Scene | Kind::Binary | Kind::Ignore) | None => false,
    });
    resources.map(|(path, bytes)| (inner_path(path).to_owned(), String::from_utf8_lossy(bytes).into())).collect()
}

/// The uids in scripts, with their paths.
pub(crate) fn uids_of<'a>(project: &'a Project, scripts: &'a [[String; 2]]) -> impl Iterator<Item = [&'a String; 2]> {
    let uids = scripts.iter().flat_map(|[_, outline]| uids_in(outline));
    uids.filter_map(|uid| project.uids.get_key_value(uid)).map(|(uid, path)| [uid, path])
}

impl Script {
    fn read(path: &str, bytes: &[u8]) -> Self {
        let text = str::from_utf8(bytes).map_err(|error| bytes[..error.valid_up_to()].split(|it| *it == b'\n').count());
        let source = match text {
            Ok(text) if !text.contains('\0') => Ok(Source::new(path, text)),
            _ => Err(Mistake::new(path, text.err().unwrap_or(1) as u32, "the file is not UTF-8")
                .remedy("save it as UTF-8, which Godot needs too")),
        };
        Self { mentions: source.as_ref().map(Source::mentions).unwrap_or_default(), source }
    }
}

fn refusal(text: String) -> Mistakes {
    Mistakes(vec![text])
}

impl<'a> Tree<'a> {
    fn of(files: impl IntoIterator<Item = (&'a str, &'a [u8])>) -> Result<Self, Mistakes> {
        let files = files.into_iter().filter_map(|(path, bytes)| Some((path, (Kind::of(path)?, bytes))));
        let mut files = BTreeMap::from_iter(files);
        let ignored = BTreeSet::from_iter(files.keys().filter_map(|path| path.strip_suffix(IGNORE_FILE)));
        files.retain(|path, _| !path.match_indices('/').any(|(at, _)| ignored.contains(&path[..=at])));
        let mut tree = Self::default();
        for (&path, &(kind, bytes)) in &files {
            let inner = inner_path(path);
            match kind {
                Kind::Script => _ = tree.scripts.insert(inner, Script::read(inner, bytes)),
                Kind::Resource => _ = tree.resources.insert(inner, Outline::of(bytes)),
                Kind::Table => _ = tree.tables.insert(inner, bytes),
                Kind::Content => _ = tree.content.insert(path, bytes),
                Kind::Binary => _ = tree.binaries.insert(inner),
                Kind::Sidecar | Kind::Scene | Kind::Ignore => {}
            }
            if matches!(kind, Kind::Script | Kind::Resource | Kind::Table)
                && let Some(other) = tree.game_paths.insert(inner, path)
            {
                return Err(refusal(format!("{other} and {path} are both `res://{inner}`; move one of them")));
            }
            let owner = if kind == Kind::Sidecar { path.rsplit_once('.').map_or(path, |it| it.0) } else { path };
            let uid = match kind {
                Kind::Resource | Kind::Scene => own_uid(bytes),
                // A script that was moved outside the editor leaves its sidecar behind.
                Kind::Sidecar if is_game_file(owner) && !files.contains_key(owner) => None,
                Kind::Sidecar => uids_in(&String::from_utf8_lossy(bytes)).next().map(str::to_owned),
                Kind::Script | Kind::Table | Kind::Content | Kind::Binary | Kind::Ignore => None,
            };
            if let Some(uid) = uid {
                tree.owners.entry(uid).or_default().insert(owner);
            }
        }
        let unique = tree.owners.iter().filter(|(_, owners)| owners.len() == 1);
        let unique = unique.filter_map(|(uid, owners)| Some((uid.clone(), inner_path(owners.first()?).to_owned())));
        tree.project.uids = unique.collect();
        tree.find_classes()?;
        Ok(tree)
    }

    fn find_classes(&mut self) -> Result<(), Mistakes> {
        let (addons, own): (Vec<_>, Vec<_>) = self.scripts.iter().partition(|(path, _)| is_addon(path));
        for (&path, script) in own.into_iter().chain(addons) {
            let Some(name) = &script.mentions.class_name else { continue };
            if is_addon(path) && CLASSES.iter().any(|class| class.name == name) {
                continue;
            }
            let first = *self.classes.entry(name.clone()).or_insert(path);
            if first != path
                && !is_addon(path)
                && let Ok(source) = &script.source
            {
                let line = source.text().lines().position(|line| line.contains("class_name ")).unwrap_or(0) + 1;
                let mistake = Mistake::new(path, line as u32, format!("`{name}` is already declared"));
                let remedy = format!("{RULES_FOLDER}/{first} has the same `class_name`; delete or rename one of them");
                return Err(refusal(mistake.remedy(remedy).render(std::slice::from_ref(source))));
            }
        }
        Ok(())
    }

    fn compile(&self, usage: &Usage<'a>) -> Result<Chosen<'a>, Mistakes> {
        let sources = usage.scripts.iter().map(|path| self.scripts[path].source.clone());
        let sources = sources.collect::<Result<Vec<_>, _>>().map_err(|mistake| refusal(mistake.to_string()))?;
        let mut content = BTreeMap::from_iter(self.content.iter().map(|(path, bytes)| (*path, Cow::from(*bytes))));
        for (path, bytes) in self.tables.iter().filter(|(path, _)| usage.data.contains(*path)) {
            content.insert(self.game_paths[path], Cow::from(*bytes));
        }
        for (path, resource) in self.resources.iter().filter(|(path, _)| !is_addon(path) || usage.data.contains(*path))
        {
            let targets = self.targets(path);
            let has_script = targets.iter().any(|target| usage.scripts.contains(target));
            if has_script {
                let tables = targets.iter().filter_map(|it| Some((self.game_paths[it], *self.tables.get(it)?)));
                content.extend(tables.map(|(path, bytes)| (path, Cow::from(bytes))));
            }
            content.insert(self.game_paths[path], resource.for_server(has_script).into_bytes().into());
        }
        let resources = resources_of(content.iter().map(|(path, bytes)| (*path, &bytes[..])));
        // The ids are values like any other if a script can read them, and otherwise must not change the rules.
        let reads_paths =
            sources.iter().map(Source::outline).any(|text| PATH_READERS.iter().any(|it| text.contains(it)));
        let hides_embedded_ids = !reads_paths && !self.resources.is_empty();
        let project = Project { uids: self.uids(usage, &content)?, resources, hides_embedded_ids };
        let program = compile_project(&[stubs::sources(), sources.clone()].concat(), &project)?;
        Ok(Chosen { program, sources, project, content })
    }

    /// The uids that the packed files have or name. A uid of two files is refused only if the rules use it.
    fn uids(
        &self,
        usage: &Usage<'a>,
        content: &BTreeMap<&str, Cow<'_, [u8]>>,
    ) -> Result<BTreeMap<String, String>, Mistakes> {
        let strings = usage.scripts.iter().flat_map(|path| &self.scripts[path].mentions.strings);
        let data = content.iter().filter_map(|(path, bytes)| Some((inner_path(path), str::from_utf8(bytes).ok()?)));
        let texts = data.map(|(path, text)| (text, usage.data.contains(path)));
        let mut uids = BTreeMap::new();
        for (text, is_used) in strings.map(|text| (text.as_str(), true)).chain(texts) {
            for uid in uids_in(text) {
                if let Some(path) = self.project.uids.get(uid) {
                    uids.insert(uid.to_owned(), path.clone());
                } else if is_used && let Some(owners) = self.owners.get(uid) {
                    let files = Vec::from_iter(owners.iter().copied()).join(" and ");
                    let remedy = "remove it from the copy, or duplicate the file in Godot's editor instead";
                    return Err(refusal(format!("{files} have the same uid, `{uid}`; {remedy}")));
                }
            }
        }
        Ok(uids)
    }

    /// A `.res` file cannot be read, so a folder of resources would silently lack it. It is taken for art if anything
    /// names it, or if its own folder has no resource with a script.
    fn check_binaries(&self, usage: &Usage<'a>) -> Result<(), Mistakes> {
        if self.binaries.is_empty() {
            return Ok(());
        }
        let strings = usage.scripts.iter().flat_map(|path| &self.scripts[path].mentions.strings);
        let mut named = BTreeSet::from_iter(strings.map(|text| inner_path(text).to_owned()));
        let mut scripted_folders = BTreeSet::new();
        for (path, resource) in &self.resources {
            named.extend(resource.references.iter().filter_map(|reference| reference.resolve(&self.project, path)));
            if self.targets(path).iter().any(|target| usage.scripts.contains(target)) {
                scripted_folders.extend(path.rsplit_once('/').map(|(folder, _)| folder));
            }
        }
        for path in self.binaries.iter().filter(|path| !named.contains(**path)) {
            let is_among_rows = path.rsplit_once('/').is_some_and(|(folder, _)| scripted_folders.contains(folder));
            if is_among_rows && path.match_indices('/').any(|(at, _)| named.contains(&path[..at])) {
                let mistake = Mistake::new(path, 1, "this is a binary resource, which the rules cannot read");
                let remedy = "save it as `.tres` in Godot; if it is art, move it to a folder of its own";
                return Err(refusal(mistake.remedy(remedy).to_string()));
            }
        }
        Ok(())
    }

    /// A client has neither the API nor the other files, but it gets the addons that these use.
    fn check_shared(&self, usage: &Usage<'a>, chosen: &Chosen<'a>) -> Result<(), Mistakes> {
        let remedy =
            |files| format!("clients get a copy of `{SHARED_FOLDER}/`, so its {files} can only use each other");
        let is_on_clients = |path: &str| is_shared(path) || is_addon(path);
        for path in usage.data.iter().filter(|path| is_shared(path)) {
            for reference in self.resources.get(path).into_iter().flat_map(|resource| &resource.references) {
                if let Some(target) = self.target(path, reference).filter(|target| !is_on_clients(target)) {
                    let mistake = Mistake::new(path, reference.line, format!("clients do not have `res://{target}`"));
                    return Err(refusal(mistake.remedy(remedy("files")).to_string()));
                }
            }
        }
        let shared = self.usage(usage.scripts.iter().copied().filter(|path| is_shared(path)), true);
        let is_needed = |path: &str| shared.scripts.contains(path) || shared.optional.contains(path);
        let mut sources = chosen.sources.clone();
        sources.retain(|source| is_on_clients(source.path()) && is_needed(source.path()));
        let mut project = chosen.project.clone();
        project.resources.retain(|path, _| is_on_clients(path));
        compile_project(&sources, &project).map(drop).map_err(|mut errors| {
            errors.0.iter_mut().for_each(|error| error.remedy = Some(remedy("scripts")));
            errors.into()
        })
    }
}
