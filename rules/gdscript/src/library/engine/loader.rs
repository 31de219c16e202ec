//! `ResourceLoader`, for the files that a machine has loaded at its start.

use super::EngineClass;
use crate::library::boolean;
use crate::run::{Outcome, ensure};
use crate::types::{Kind, Packed};

/// The cache modes that give the same object each time.
const SHARING_MODES: [i64; 3] = [1, 2, 4];

pub(super) const CLASS: EngineClass = EngineClass {
    name: "ResourceLoader",
    base: "RefCounted",
    is_singleton: true,
    declarations: "enum CacheMode { CACHE_MODE_IGNORE, CACHE_MODE_REUSE, CACHE_MODE_REPLACE, CACHE_MODE_IGNORE_DEEP, \
        CACHE_MODE_REPLACE_DEEP }",
    methods: &[
        ("load(path: String, type_hint: String = \"\", cache_mode: CacheMode = 1) -> Resource", |e, a| {
            let is_shared = SHARING_MODES.contains(&a.int(2));
            ensure(is_shared, "a file is loaded only once; for a copy, call `duplicate(true)` on the resource")?;
            e.load_by_path(a.get(0))
        }),
        ("exists(path: String, type_hint: String = \"\") -> bool", |e, a| boolean(e.resource_exists(a.get(0))?)),
        ("list_directory(directory_path: String) -> PackedStringArray", |e, a| {
            let names = e.list_resources(a.get(0))?;
            let names = names.iter().map(|name| e.string(name)).collect::<Outcome<_>>()?;
            e.list(Kind::Packed(Packed::String).into(), names)
        }),
    ],
};
