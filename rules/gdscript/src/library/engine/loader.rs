//! `ResourceLoader`, for the files that a machine has loaded at its start.

use super::EngineClass;
use crate::library::boolean;
use crate::run::Outcome;
use crate::types::{Kind, Packed};

pub(super) const CLASS: EngineClass = EngineClass {
    name: "ResourceLoader",
    base: "RefCounted",
    is_singleton: true,
    declarations: "",
    methods: &[
        ("load(path: String, type_hint: String = \"\") -> Resource", |e, a| e.load_by_path(a.get(0))),
        ("exists(path: String, type_hint: String = \"\") -> bool", |e, a| boolean(e.resource_exists(a.get(0))?)),
        ("list_directory(directory_path: String) -> PackedStringArray", |e, a| {
            let names = e.list_resources(a.get(0))?;
            let names = names.iter().map(|name| e.string(name)).collect::<Outcome<_>>()?;
            e.list(Kind::Packed(Packed::String).into(), names)
        }),
    ],
};
