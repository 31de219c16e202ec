//! `Curve`, as drawn in Godot's inspector or built by a script.

use super::EngineClass;
use crate::library::{Arguments, float, int};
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
## The least and greatest value, and then those of the domain.
@export var _bounds := Vector4(0, 1, 0, 1)
@export var bake_resolution := 100
## Copies can share it, so an edit replaces it.
@export var _data: Array
var min_value: float: get = get_min_value, set = set_min_value
var max_value: float: get = get_max_value, set = set_max_value
var min_domain: float: get = get_min_domain, set = set_min_domain
var max_domain: float: get = get_max_domain, set = set_max_domain
var _limits: Array:
\tget: return []
\tset(limits): _bounds = Vector4(limits[0], limits[1], limits[2], limits[3])
var point_count: int:
\tget: return _data.size() / 5
\tset(count): assert(count == point_count, \"use `add_point` or `remove_point`\")
func get_point_count() -> int: return point_count
func get_point_position(index: int) -> Vector2: return _data[5 * index]
func get_point_left_tangent(index: int) -> float: return Vector2(_data[5 * index + 1], 0).x
func get_point_right_tangent(index: int) -> float: return Vector2(_data[5 * index + 2], 0).x
func get_point_left_mode(index: int) -> TangentMode: return _data[5 * index + 3]
func get_point_right_mode(index: int) -> TangentMode: return _data[5 * index + 4]
func get_min_value() -> float: return _bounds.x
func get_max_value() -> float: return _bounds.y
func get_min_domain() -> float: return _bounds.z
func get_max_domain() -> float: return _bounds.w
func get_value_range() -> float: return Vector2(max_value - min_value, 0).x
func get_domain_range() -> float: return Vector2(max_domain - min_domain, 0).x
func get_bake_resolution() -> int: return bake_resolution
func set_bake_resolution(resolution: int) -> void: bake_resolution = resolution
func bake() -> void: pass
func set_min_value(value: float) -> void:
\t_bounds.x = minf(value, _bounds.y - 0.01)
\tfor index in point_count: _bounds.x = minf(_bounds.x, get_point_position(index).y)
func set_max_value(value: float) -> void:
\t_bounds.y = maxf(value, _bounds.x + 0.01)
\tfor index in point_count: _bounds.y = maxf(_bounds.y, get_point_position(index).y)
func set_min_domain(value: float) -> void:
\t_bounds.z = minf(value, _bounds.w - 0.01)
\tfor index in point_count: _bounds.z = minf(_bounds.z, get_point_position(index).x)
func set_max_domain(value: float) -> void:
\t_bounds.w = maxf(value, _bounds.z + 0.01)
\tfor index in point_count: _bounds.w = maxf(_bounds.w, get_point_position(index).x)
func add_point(position: Vector2, left_tangent: float = 0, right_tangent: float = 0, \
\t\tleft_mode: TangentMode = 0, right_mode: TangentMode = 0) -> int:
\tposition = position.clamp(Vector2(min_domain, min_value), Vector2(max_domain, max_value))
\tvar index := _place_of(position.x)
\tvar point := [position, left_tangent, right_tangent, left_mode, right_mode]
\t_data = _data.slice(0, 5 * index) + point + _data.slice(5 * index)
\t_straighten(index)
\treturn index
func remove_point(index: int) -> void:
\t_check_point(index)
\t_data = _data.slice(0, 5 * index) + _data.slice(5 * index + 5)
func clear_points() -> void: _data = []
func set_point_value(index: int, y: float) -> void:
\t_edit(index, 0, Vector2(get_point_position(index).x, y))
\t_straighten(index)
func set_point_left_tangent(index: int, tangent: float) -> void:
\t_edit(index, 1, tangent)
\t_edit(index, 3, TANGENT_FREE)
func set_point_right_tangent(index: int, tangent: float) -> void:
\t_edit(index, 2, tangent)
\t_edit(index, 4, TANGENT_FREE)
func set_point_left_mode(index: int, mode: TangentMode) -> void:
\t_edit(index, 3, mode)
\tif index > 0 and mode == TANGENT_LINEAR: _edit(index, 1, _slope(index, index - 1))
func set_point_right_mode(index: int, mode: TangentMode) -> void:
\t_edit(index, 4, mode)
\tif index + 1 < point_count and mode == TANGENT_LINEAR: _edit(index, 2, _slope(index, index + 1))
func _check_point(index: int) -> void: assert(index >= 0 and index < point_count, \"the Curve has no such point\")
func _edit(index: int, part: int, value: Variant) -> void:
\t_check_point(index)
\t_data = _data.duplicate()
\t_data[5 * index + part] = value
func _slope(from: int, to: int) -> float:
\tvar direction := (get_point_position(to) - get_point_position(from)).normalized()
\treturn direction.y / direction.x
func _straighten(index: int) -> void:
\tfor other: int in [index - 1, index + 1]:
\t\tif other < 0 or other == point_count: continue
\t\tif get_point_right_mode(mini(index, other)) == TANGENT_LINEAR: _edit(mini(index, other), 2, _slope(index, other))
\t\tif get_point_left_mode(maxi(index, other)) == TANGENT_LINEAR: _edit(maxi(index, other), 1, _slope(index, other))",
    methods: &[
        ("sample(offset: float) -> float", |e, a| float(Points::of(e, a.this)?.sample(e, a.float(0) as f32)?)),
        ("sample_baked(offset: float) -> float", sample_baked),
        ("_place_of(offset: float) -> int", place_of),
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

/// The index that a new point gets.
fn place_of(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let points = Points::of(e, a.this)?;
    let offset = a.float(0) as f32;
    if points.count == 0 {
        return int(0);
    }
    let first = points.get(e, 0)?.x;
    if offset < first || offset == first && points.count == 1 {
        return int(0);
    }
    int(points.segment(e, offset)? as i64 + 1)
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
    let bounds = e.components(property(e, a.this, "_bounds")?)?;
    let start = bounds[2] as f32;
    let range = bounds[3] as f32 - start;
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
