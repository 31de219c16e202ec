//! What a `@tool` script needs to compile. Its code for the editor never runs here.

use super::EngineClass;

pub(super) const CLASS: EngineClass = EngineClass {
    name: "Engine",
    base: "RefCounted",
    is_singleton: true,
    declarations: "static func is_editor_hint() -> bool: return false",
    methods: &[],
};

pub(crate) const USAGE_STORAGE: i64 = 2;

/// The flags that `@export_custom` and `_validate_property` commonly use.
pub(crate) fn usage_constant(name: &str) -> Option<i64> {
    Some(match name.strip_prefix("PROPERTY_USAGE_")? {
        "NONE" => 0,
        "STORAGE" | "NO_EDITOR" => USAGE_STORAGE,
        "EDITOR" => 4,
        "DEFAULT" => 6,
        "INTERNAL" => 8,
        "SCRIPT_VARIABLE" => 1 << 12,
        "UPDATE_ALL_IF_MODIFIED" => 1 << 14,
        "READ_ONLY" => 1 << 28,
        _ => return None,
    })
}
