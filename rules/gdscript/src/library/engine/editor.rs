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

/// The flags that scripts commonly use with `@export_custom`, `_validate_property` and `get_property_list`.
pub(crate) fn usage_constant(name: &str) -> Option<i64> {
    Some(match name.strip_prefix("PROPERTY_USAGE_")? {
        "NONE" => 0,
        "STORAGE" | "NO_EDITOR" => USAGE_STORAGE,
        "EDITOR" => 4,
        "DEFAULT" => 6,
        "INTERNAL" => 8,
        "GROUP" => 1 << 6,
        "CATEGORY" => 1 << 7,
        "SUBGROUP" => 1 << 8,
        "SCRIPT_VARIABLE" => 1 << 12,
        "UPDATE_ALL_IF_MODIFIED" => 1 << 14,
        "CLASS_IS_ENUM" => 1 << 16,
        "NIL_IS_VARIANT" => 1 << 17,
        "READ_ONLY" => 1 << 28,
        _ => return None,
    })
}
