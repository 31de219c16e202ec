//! Finds the packages and features that a game can reach, by following dependencies and features as cargo does.

use std::collections::{BTreeMap, BTreeSet};

use toml::{Table, Value};

use super::{MANIFEST, SelectError, Sources, join, parse};

/// A game can use this package with any of its features.
const SDK: &str = "sdk";
/// The keys of a manifest that its library does not need.
const OTHER_TARGET_KEYS: [&str; 5] = ["bench", "bin", "dev-dependencies", "example", "test"];
const DEPENDENCY_KEYS: [&str; 2] = ["dependencies", "build-dependencies"];

/// A package of the workspace, and the parts of it that a game can turn on.
pub(super) struct Package {
    manifest: Table,
    pub(super) features: BTreeSet<String>,
    dependencies: BTreeSet<String>,
}

/// An entry of a feature's list, such as `app`, `dep:frontier` or `marchland-up/demo`, for the package in `folder`.
struct Request {
    folder: String,
    entry: String,
}

/// By the package's folder.
pub(super) fn needed(sources: &Sources<'_>, root: &Table) -> Result<BTreeMap<String, Package>, SelectError> {
    let mut resolver = Resolver { sources, root, packages: BTreeMap::new(), pending: Vec::new() };
    resolver.add(SDK)?;
    let features = resolver.packages[SDK].manifest.get("features").and_then(Value::as_table).cloned();
    for (feature, _) in features.unwrap_or_default() {
        resolver.request(SDK, &feature);
    }
    while let Some(request) = resolver.pending.pop() {
        resolver.turn_on(&request)?;
    }
    Ok(resolver.packages)
}

struct Resolver<'a> {
    sources: &'a Sources<'a>,
    root: &'a Table,
    packages: BTreeMap<String, Package>,
    pending: Vec<Request>,
}

impl Resolver<'_> {
    fn request(&mut self, folder: &str, entry: &str) {
        self.pending.push(Request { folder: folder.to_owned(), entry: entry.to_owned() });
    }

    /// Adds a package with the dependencies that it has without any feature.
    fn add(&mut self, folder: &str) -> Result<(), SelectError> {
        if self.packages.contains_key(folder) {
            return Ok(());
        }
        let manifest = parse(self.sources, &format!("{folder}/{MANIFEST}"))?;
        for (name, dependency) in dependencies(&manifest) {
            if dependency.get("optional").and_then(Value::as_bool) != Some(true) {
                self.request(folder, &format!("dep:{name}"));
            }
        }
        let package = Package { manifest, features: BTreeSet::new(), dependencies: BTreeSet::new() };
        self.packages.insert(folder.to_owned(), package);
        Ok(())
    }

    fn turn_on(&mut self, Request { folder, entry }: &Request) -> Result<(), SelectError> {
        if let Some(name) = entry.strip_prefix("dep:") {
            return self.use_dependency(folder, name, None);
        }
        if let Some((name, feature)) = entry.split_once('/') {
            // A weak dependency is copied too, because the feature still names it.
            return self.use_dependency(folder, name.trim_end_matches('?'), Some(feature));
        }
        let package = self.packages.get_mut(folder).expect("a package is added before its requests are handled");
        if !package.features.insert(entry.clone()) {
            return Ok(());
        }
        match package.manifest.get("features").and_then(|all| all.get(entry)).cloned() {
            Some(list) => strings(Some(&list)).for_each(|entry| self.request(folder, entry)),
            // An optional dependency is a feature of its own name.
            None => self.request(folder, &format!("dep:{entry}")),
        }
        Ok(())
    }

    fn use_dependency(&mut self, folder: &str, name: &str, feature: Option<&str>) -> Result<(), SelectError> {
        let package = self.packages.get_mut(folder).expect("a package is added before its requests are handled");
        package.dependencies.insert(name.to_owned());
        let entries = dependencies(&package.manifest).filter(|(other, _)| *other == name);
        let entries = Vec::from_iter(entries.map(|(_, entry)| entry.clone()));
        let root = self.root;
        for own in &entries {
            // The entry with the path, and the folder that it is relative to.
            let (base, base_folder) = match own.get("workspace") {
                Some(_) => (root.get("workspace").and_then(|it| it.get("dependencies")?.get(name)), ""),
                None => (Some(own), folder),
            };
            let Some(base) = base else { continue };
            let Some(path) = base.get("path").and_then(Value::as_str) else { continue };
            let target = join(base_folder, path);
            self.add(&target)?;
            if base.get("default-features").and_then(Value::as_bool) != Some(false) {
                self.request(&target, "default");
            }
            for feature in strings(base.get("features")).chain(strings(own.get("features"))).chain(feature) {
                self.request(&target, feature);
            }
        }
        Ok(())
    }
}

impl Package {
    /// The manifest without anything that the copy lacks. Other features stay declared, since `cfg` lines name them.
    pub(super) fn into_pruned_manifest(self) -> Table {
        let Self { mut manifest, features, dependencies } = self;
        let prune = |section: &mut Table| {
            section.retain(|key, _| !OTHER_TARGET_KEYS.contains(&key));
            for key in DEPENDENCY_KEYS {
                if let Some(list) = section.get_mut(key).and_then(Value::as_table_mut) {
                    list.retain(|name, _| dependencies.contains(name));
                }
            }
        };
        prune(&mut manifest);
        if let Some(platforms) = manifest.get_mut("target").and_then(Value::as_table_mut) {
            platforms.iter_mut().filter_map(|(_, platform)| platform.as_table_mut()).for_each(prune);
        }
        if let Some(declared) = manifest.get_mut("features").and_then(Value::as_table_mut) {
            for (name, list) in declared.iter_mut() {
                if !features.contains(name) {
                    *list = Value::Array(Vec::new());
                }
            }
        }
        manifest
    }
}

/// For all platforms, including optional ones.
fn dependencies(manifest: &Table) -> impl Iterator<Item = (&String, &Value)> {
    let platforms = manifest.get("target").and_then(Value::as_table).into_iter().flat_map(Table::values);
    let sections = platforms.filter_map(Value::as_table).chain([manifest]);
    let lists = sections.flat_map(|section| DEPENDENCY_KEYS.map(|key| section.get(key)));
    lists.flatten().filter_map(Value::as_table).flatten()
}

fn strings(list: Option<&Value>) -> impl Iterator<Item = &str> {
    list.and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str)
}
