//! The global enums of geometry. Like `Error`, each is declared in a class of its own name.

use super::{EngineClass, enum_values};

const fn global(name: &'static str, declarations: &'static str) -> EngineClass {
    EngineClass { name, base: "RefCounted", is_singleton: true, declarations, methods: &[] }
}

pub(super) const SIDE: EngineClass = global("Side", "enum Side { SIDE_LEFT, SIDE_TOP, SIDE_RIGHT, SIDE_BOTTOM }");
pub(super) const CORNER: EngineClass =
    global("Corner", "enum Corner { CORNER_TOP_LEFT, CORNER_TOP_RIGHT, CORNER_BOTTOM_RIGHT, CORNER_BOTTOM_LEFT }");
pub(super) const ORIENTATION: EngineClass = global("Orientation", "enum Orientation { HORIZONTAL, VERTICAL }");
pub(super) const CLOCK_DIRECTION: EngineClass =
    global("ClockDirection", "enum ClockDirection { CLOCKWISE, COUNTERCLOCKWISE }");
pub(super) const EULER_ORDER: EngineClass = global(
    "EulerOrder",
    "enum EulerOrder { EULER_ORDER_XYZ, EULER_ORDER_XZY, EULER_ORDER_YXZ, EULER_ORDER_YZX, EULER_ORDER_ZXY, \
        EULER_ORDER_ZYX }",
);
pub(super) const ALL: [EngineClass; 5] = [SIDE, CORNER, ORIENTATION, CLOCK_DIRECTION, EULER_ORDER];

/// The value of a global constant such as `SIDE_TOP`.
pub(crate) fn geometry_constant(name: &str) -> Option<i64> {
    let position = |class: &EngineClass| enum_values(class.declarations).position(|(_, value)| value == name);
    ALL.iter().find_map(position).map(|at| at as i64)
}
