//! Renames, removes and closes further maps while players are on them.

use super::InstanceState;
use super::host::Order;
use super::queries::pass_on;
use super::registry::{self, Registry};
use super::travel::{Atlas, WORLD, WORLD_CODE};
use crate::mail::instance::Name;
use crate::map::{Land, name_of};
use crate::spelling::suggest;
use crate::{App, Error, Message, OrRefuse, Result, ServiceCtx, SetupError, refuse};

const CLOSE_COMMAND: &str = "instance.close_map";

#[derive(Default)]
pub(crate) struct MapChanges {
    /// Each old name with the new one.
    renamed: Vec<[&'static str; 2]>,
    pub(crate) removed: Vec<Removal>,
}

#[derive(Clone, Copy)]
pub(crate) struct Removal {
    pub(crate) name: &'static str,
    pub(crate) to_map: &'static str,
    pub(crate) to_point: Option<&'static str>,
}

#[derive(Message)]
#[message(name = "MarchlandCloseMapCommand")]
struct CloseMap {
    map: String,
    is_closed: bool,
}

impl App {
    /// Lets a [further map](App::maps) whose file was renamed keep its entities and characters. Portals and
    /// [`Ctx::travel`](crate::Ctx::travel) accept both names.
    pub fn rename_map(&mut self, old: &'static str, new: &'static str) -> &mut Self {
        self.map_changes.renamed.push([old, new]);
        self
    }

    /// Allows an upgrade although a further map's file is gone. Its characters, offline ones too, go where
    /// [`Ctx::travel`](crate::Ctx::travel) would send them with `to_map` and `to_point`. Its other entities are
    /// [removed](App::on_removal).
    pub fn remove_map(
        &mut self,
        name: &'static str,
        to_map: &'static str,
        to_point: Option<&'static str>,
    ) -> &mut Self {
        self.map_changes.removed.push(Removal { name, to_map, to_point });
        self
    }

    /// Runs when all maps have their templates.
    pub(crate) fn add_map_changes(&mut self) {
        for Removal { name, .. } in self.map_changes.removed.clone() {
            match self.check_unused(name) {
                Ok(()) => self.add_map_template(name, None),
                Err(error) => self.errors.push(SetupError::Check { plugin: "remove_map", error }),
            }
        }
        for [old, new] in self.map_changes.renamed.clone() {
            if let Err(error) = self.check_unused(old).and_then(|()| self.add_former_name(old, new)) {
                self.errors.push(SetupError::Check { plugin: "rename_map", error });
            }
        }
    }

    fn check_unused(&self, name: &str) -> Result {
        let is_main = name == WORLD || self.map.is_some_and(|map| name_of(map.path) == name);
        (!is_main && self.templates.named(name).is_err())
            .or_refuse(format!("the name `{name}` is still in use; if the map is back, delete this line"))
    }

    fn add_former_name(&mut self, old: &'static str, new: &'static str) -> Result {
        let renamed = &self.map_changes.renamed;
        let next = |name: &&str| renamed.iter().find(|[old, _]| old == name).map(|[_, new]| *new);
        let last = std::iter::successors(Some(new), next).take(renamed.len()).last().unwrap_or(new);
        let nearest = suggest(last, self.templates.maps().map(|(_, plan)| plan.name));
        let plan = self.templates.plans.values_mut().find(|plan| plan.is_map && plan.name == last);
        plan.or_refuse(format!("there is no further map `{last}`{nearest}")).map(|plan| plan.former_names.push(old))
    }

    /// Runs when all maps are loaded.
    pub(crate) fn find_exits(&mut self, world: &Land) {
        let removed = &self.map_changes.removed;
        // A later patch may have removed the destination too.
        let next = |removal: &&Removal| {
            let (_, to) = self.templates.named(removal.to_map).ok()?;
            removed.iter().find(|it| it.name == to.name)
        };
        let last = |first| std::iter::successors(Some(first), next).take(removed.len()).last().unwrap_or(first);
        for (name, &Removal { to_map, to_point, .. }) in Vec::from_iter(removed.iter().map(|it| (it.name, last(it)))) {
            let exit =
                Atlas { world, templates: &self.templates }.check_destination(WORLD_CODE, Some(to_map), to_point);
            let exit = exit.map_err(|error| self.errors.push(SetupError::Check { plugin: "remove_map", error })).ok();
            self.templates.plans.values_mut().filter(|plan| plan.name == name).for_each(|plan| plan.exit = exit);
        }
    }
}

pub(super) fn register(app: &mut App) {
    if !app.yields(CLOSE_COMMAND) {
        app.services.built_in(close);
        app.built_in_command(CLOSE_COMMAND, false, pass_on::<CloseMap, ()>);
    }
}

pub(super) const CLOSED: Error = Error::Refused(std::borrow::Cow::Borrowed("the map is closed"));

fn close(cx: &mut ServiceCtx<'_>, registry: &mut Registry, CloseMap { map, is_closed }: CloseMap) -> Result {
    let template = cx.rules.atlas().code(&map)?;
    let Ok(plan) = cx.rules.app.templates.get(template) else {
        return refuse("the main map cannot be closed; use `world maintenance`");
    };
    registry.closed.retain(|name| plan.names().all(|own| own != name));
    registry.closed.extend(is_closed.then(|| plan.name.to_owned()));
    match registry::find(cx, &Name { template, id: plan.name.to_owned() })? {
        Some(entry) if entry.info.state != InstanceState::Waiting => {
            registry::order(cx, entry.info.region, &Order::Lock { serial: entry.info.serial, is_locked: is_closed });
            Ok(())
        }
        Some(entry) if is_closed => registry::remove(cx, registry, &entry, "the map is closed"),
        Some(_) | None => Ok(()),
    }
}
