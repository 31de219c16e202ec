//! Names that hide Godot's classes, types and members.
//!
//! Godot refuses them, but release 0.2.0 accepted most. Its worlds must still open, so [`compile`](super::compile)
//! prefers the project's declaration, and a host calls [`check_hiding`] before it accepts new rules.

use super::{Checker, DIAGNOSTICS_MAX};
use crate::diagnostic::{Diagnostic, Diagnostics, Problem};
use crate::library::engine::catalogue;
use crate::source::Source;
use crate::syntax::{self, ast};
use crate::types::Kind;

/// The built-in types that are missing from [`Kind`].
const OTHER_TYPES: &str = "NodePath Projection RID Signal";
/// The properties, signals and constants of every object.
const OBJECT_MEMBERS: &str = "script script_changed property_list_changed NOTIFICATION_POSTINITIALIZE \
    NOTIFICATION_PREDELETE NOTIFICATION_EXTENSION_RELOADED CONNECT_DEFERRED CONNECT_PERSIST CONNECT_ONE_SHOT \
    CONNECT_REFERENCE_COUNTED CONNECT_APPEND_SOURCE_OBJECT";

impl Checker<'_> {
    pub(super) fn kind_named(&self, name: &str) -> Option<Kind> {
        let kind = Kind::named(name)?;
        let is_declared = || self.owners.contains_key(name) || self.globals.contains_key(name) || self.is_local(name);
        if kind.can_be_hidden() && is_declared() { None } else { Some(kind) }
    }

    /// The built-in type that an expression names.
    pub(super) fn named_kind(&self, expression: &ast::Expression<'_>) -> Option<Kind> {
        if let ast::Form::Name(name) = *expression.form { self.kind_named(name.text) } else { None }
    }
}

fn is_type(name: &str) -> bool {
    catalogue::has(name) || Kind::named(name).is_some() || OTHER_TYPES.split(' ').any(|it| it == name)
}

/// Adds the names that a class and its inner classes must not declare. A function can have any name.
fn find_hiding<'a>(class: &ast::Class<'a>, globals: &[&str], found: &mut Vec<ast::Name<'a>>) {
    let mut names = Vec::new();
    for member in &class.members {
        match member {
            ast::Member::Field(field) => names.push(field.variable.name),
            ast::Member::Constant(constant) => names.push(constant.name),
            ast::Member::Enum(Some(name), _) | ast::Member::Signal(name) => names.push(*name),
            ast::Member::Enum(None, values) => names.extend(values.iter().map(|value| value.name)),
            ast::Member::Function(_) => {}
            ast::Member::Class(inner) => {
                if globals.binary_search(&inner.name.text).is_ok() {
                    found.push(inner.name);
                } else {
                    names.push(inner.name);
                }
                find_hiding(inner, globals, found);
            }
        }
    }
    found.extend(
        names.into_iter().filter(|name| is_type(name.text) || OBJECT_MEMBERS.split(' ').any(|it| it == name.text)),
    );
}

/// Refuses the declarations for which Godot would refuse a project that compiles here, such as `class Timer`.
pub fn check_hiding(sources: &[Source]) -> Result<(), Diagnostics> {
    let files = Vec::from_iter(sources.iter().filter_map(|it| Some((it, syntax::parse(0, &it.text).ok()?))));
    let mut globals = Vec::from_iter(files.iter().map(|(_, class)| class.name.text));
    globals.sort_unstable();
    let mut diagnostics = Vec::new();
    for (source, class) in &files {
        let mut found = Vec::from_iter(is_type(class.name.text).then_some(class.name));
        find_hiding(class, &globals, &mut found);
        found.sort_by_key(|name| name.span);
        for name in found.into_iter().take(DIAGNOSTICS_MAX - diagnostics.len()) {
            let refusal = name.span.advise::<()>(Problem::Hides(name.text.into()), "choose another name").err();
            diagnostics.extend(refusal.map(|refusal| Diagnostic::new(*refusal, source)));
        }
    }
    if diagnostics.is_empty() { Ok(()) } else { Err(Diagnostics(diagnostics)) }
}
