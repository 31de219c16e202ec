//! `Curve`, as drawn in Godot's inspector. Scripts can read its points and sample it, but cannot edit them.

use super::EngineClass;
use crate::library::{Arguments, float};
use crate::run::{Evaluator, Outcome, Value, ensure, mismatch};

/// A point's position, its two tangents, and their modes.
const VALUES_PER_POINT: usize = 5;
const SAMPLE_STEPS: usize = 24;
/// Godot's `CMP_EPSILON`.
const WIDTH_MIN: f32 = 0.00001;

pub(super) const CLASS: EngineClass = EngineClass {
    name: "Curve",
    base: "Resource",
    is_singleton: false,
    declarations: "\
enum TangentMode { TANGENT_FREE, TANGENT_LINEAR, TANGENT_MODE_COUNT }
@export var min_value := 0.0
@export var max_value := 1.0
@export var min_domain := 0.0
@export var max_domain := 1.0
@export var bake_resolution := 100
@export var _data: Array
var _limits: Array:
\tget: return []
\tset(limits):
\t\tmin_value = Vector2(limits[0], 0).x
\t\tmax_value = Vector2(limits[1], 0).x
\t\tmin_domain = Vector2(limits[2], 0).x
\t\tmax_domain = Vector2(limits[3], 0).x
var point_count: int:
\tget: return _data.size() / 5
\tset(count): assert(count == point_count, \"the points of a Curve can only be edited in Godot\")
func get_point_count() -> int: return point_count
func get_point_position(index: int) -> Vector2: return _data[5 * index]
func get_point_left_tangent(index: int) -> float: return Vector2(_data[5 * index + 1], 0).x
func get_point_right_tangent(index: int) -> float: return Vector2(_data[5 * index + 2], 0).x
func get_min_value() -> float: return min_value
func get_max_value() -> float: return max_value
func get_min_domain() -> float: return min_domain
func get_max_domain() -> float: return max_domain
func get_value_range() -> float: return Vector2(max_value - min_value, 0).x
func get_domain_range() -> float: return Vector2(max_domain - min_domain, 0).x
func bake() -> void: pass",
    methods: &[
        ("sample(offset: float) -> float", |e, a| float(Points::of(e, a.this)?.sample(e, a.float(0) as f32)?)),
        ("sample_baked(offset: float) -> float", sample_baked),
    ],
};

fn number(value: Value) -> Outcome<f32> {
    value.number().map_or_else(|| mismatch("a number", value.kind()), |number| Ok(number as f32))
}

fn property(e: &Evaluator<'_>, curve: Value, name: &str) -> Outcome {
    e.field(curve, e.resource_field(curve, name)?)
}

#[derive(Clone, Copy)]
struct Point {
    x: f32,
    y: f32,
    left_tangent: f32,
    right_tangent: f32,
}

struct Points {
    data: Value,
    count: usize,
}

impl Points {
    fn of(e: &Evaluator<'_>, curve: Value) -> Outcome<Self> {
        let data = property(e, curve, "_data")?;
        Ok(Self { data, count: e.size(data)? / VALUES_PER_POINT })
    }

    fn get(&self, e: &Evaluator<'_>, at: usize) -> Outcome<Point> {
        match e.array(self.data)?.items[at * VALUES_PER_POINT..] {
            [Value::Vector2([x, y]), left, right, ..] => {
                Ok(Point { x, y, left_tangent: number(left)?, right_tangent: number(right)? })
            }
            _ => mismatch("the points of a Curve", "other values"),
        }
    }

    /// The point at which the segment with this offset starts. On a point, Godot's search decides the segment.
    fn segment(&self, e: &mut Evaluator<'_>, offset: f32) -> Outcome<usize> {
        let mut low = 0;
        let mut high = self.count - 1;
        while high - low > 1 {
            e.spend(2)?;
            let middle = low.midpoint(high);
            let [start, end] = [self.get(e, middle)?.x, self.get(e, middle + 1)?.x];
            if start > offset {
                high = middle;
            } else if start < offset && end < offset {
                low = middle;
            } else {
                return Ok(middle);
            }
        }
        Ok(if offset > self.get(e, high)?.x { high } else { low })
    }

    fn sample(&self, e: &mut Evaluator<'_>, offset: f32) -> Outcome<f32> {
        e.spend(SAMPLE_STEPS)?;
        if self.count == 0 {
            return Ok(0.0);
        }
        let at = self.segment(e, offset)?;
        let start = self.get(e, at)?;
        if at + 1 == self.count || at == 0 && offset - start.x <= 0.0 {
            return Ok(start.y);
        }
        let end = self.get(e, at + 1)?;
        let width = end.x - start.x;
        if width.abs() < WIDTH_MIN {
            return Ok(end.y);
        }
        // A cubic Bézier curve, whose control points divide the segment into thirds.
        let first = start.y + width / 3.0 * start.right_tangent;
        let second = end.y - width / 3.0 * end.left_tangent;
        let t = (offset - start.x) / width;
        let u = 1.0 - t;
        Ok(start.y * (u * u * u) + first * (u * u) * t * 3.0 + second * u * (t * t) * 3.0 + end.y * (t * t * t))
    }
}

/// Godot interpolates in a table of samples. The two that it would read are computed instead.
fn sample_baked(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let points = Points::of(e, a.this)?;
    let offset = a.float(0) as f32;
    let resolution = property(e, a.this, "bake_resolution")?.int().unwrap_or_default();
    ensure(offset.is_finite() && resolution > 0, "the offset must be finite, and `bake_resolution` positive")?;
    if points.count == 0 {
        return float(0.0);
    }
    let start = number(property(e, a.this, "min_domain")?)?;
    let range = number(property(e, a.this, "max_domain")?)? - start;
    let last = resolution - 1;
    let mut baked = |at: i64| match at {
        _ if at >= last => Ok(points.get(e, points.count - 1)?.y),
        0 => Ok(points.get(e, 0)?.y),
        _ => points.sample(e, range * at as f32 / last as f32 + start),
    };
    let position = ((offset - start) / range * last as f32).max(0.0);
    let at = libm::floorf(position) as i64;
    let from = baked(at)?;
    if at >= last {
        return float(from);
    }
    float(from + (baked(at + 1)? - from) * (position - at as f32))
}
