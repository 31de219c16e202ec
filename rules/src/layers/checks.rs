//! Finds the mistakes in a game's layers at startup.

use super::catalogue::{LayerInfo, LayerSpec};
use super::chunk::check_size;
use crate::instances::travel::Atlas;
use crate::limits::{LAYERS_MAX, MOVERS_MAX};
use crate::map::Land;
use crate::schema::Kind;
use crate::{App, SetupError, code_of};

/// Generated clients turn the names of layers into identifiers.
fn is_word(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
}

fn problems(spec: &LayerSpec) -> Vec<String> {
    let mut problems = Vec::new();
    if !is_word(spec.name) {
        problems.push("its name must be lower-case words joined by underscores, such as `deep_water`".to_owned());
    }
    if let Err(error) = check_size(spec.name, &spec.initial) {
        problems.push(format!("with the default {}, {error}", spec.ty.name));
    }
    if !spec.server_only.is_empty() && spec.ty.types().definitions[spec.ty.name].kind != Kind::Struct {
        problems.push(format!("{} is an enum, but only a field of a struct can stay on the server", spec.ty.name));
    }
    problems
}

fn clash(first: &LayerInfo, second: &LayerInfo) -> Option<SetupError> {
    let duplicate = |name| SetupError::Duplicate { what: "layer", name, first: first.plugin, second: second.plugin };
    if first.spec.name == second.spec.name {
        Some(duplicate(first.spec.name))
    } else if first.spec.stored_name() == second.spec.stored_name() {
        Some(duplicate(first.spec.stored_name()))
    } else if first.code == second.code {
        Some(SetupError::SameCode { first: first.spec.stored_name(), second: second.spec.stored_name() })
    } else {
        None
    }
}

impl App {
    pub(crate) fn check_layers(&mut self, world: &Land) {
        let layers = &self.layers.0;
        let Some(last) = layers.last() else { return };
        let mut reject = |layer: &LayerInfo, problem| {
            self.errors.push(SetupError::Layer { layer: layer.spec.name, problem });
        };
        for layer in layers {
            problems(&layer.spec).into_iter().for_each(|problem| reject(layer, problem));
        }
        if layers.len() > LAYERS_MAX {
            reject(last, format!("the game has {} layers, but the limit is {LAYERS_MAX}", layers.len()));
        }
        let movers = Vec::from_iter(self.layers.movers());
        if movers.len() > MOVERS_MAX {
            let found = movers.len();
            reject(
                last,
                format!("the game has {found} kinds of movers besides `walker`, but the limit is {MOVERS_MAX}"),
            );
        }
        let atlas = Atlas { world, templates: &self.templates };
        if let Some((_, level)) = atlas.lands().find(|(_, land)| land.level().is_some()) {
            let file = level.file();
            reject(&layers[0], format!("{file} is a side view or a 3D level, but layers need top-down maps"));
        }
        for (at, layer) in layers.iter().enumerate() {
            self.errors.extend(layers[..at].iter().find_map(|earlier| clash(earlier, layer)));
        }
        for (at, &second) in movers.iter().enumerate() {
            let same = movers[..at].iter().find(|first| code_of(first) == code_of(second));
            self.errors.extend(same.map(|&first| SetupError::SameCode { first, second }));
        }
    }
}
