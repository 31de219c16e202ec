//! `Geometry2D`, and the conversions between values and vectors that the other spatial classes share.

use clipper2_rust::ClipType;
use glam::{Vec2, Vec3};

use super::EngineClass;
use crate::geometry::clipping::{self, Subject};
use crate::geometry::offset::{self, Cap, Join, Shape};
use crate::geometry::{atlas, convex, polygons, segments, triangles};
use crate::library::{Arguments, boolean, float};
use crate::run::{Error, Evaluator, Outcome, Value, ensure, to_i32};
use crate::types::{Kind, Packed, Plain, Type};

const POINTS_PER_STEP: usize = 4;

const JOINS: &[Join] = &[Join::Square, Join::Round, Join::Miter];
const ENDS: &[Shape] =
    &[Shape::Polygon, Shape::Loop, Shape::Line(Cap::Butt), Shape::Line(Cap::Square), Shape::Line(Cap::Round)];

pub(super) const CLASS: EngineClass = EngineClass {
    name: "Geometry2D",
    base: "RefCounted",
    is_singleton: true,
    declarations: "\
enum PolyBooleanOperation { OPERATION_UNION, OPERATION_DIFFERENCE, OPERATION_INTERSECTION, OPERATION_XOR }
enum PolyJoinType { JOIN_SQUARE, JOIN_ROUND, JOIN_MITER }
enum PolyEndType { END_POLYGON, END_JOINED, END_BUTT, END_SQUARE, END_ROUND }",
    methods: &[
        ("is_point_in_circle(point: Vector2, circle_position: Vector2, circle_radius: float) -> bool", |_, a| {
            let [point, center] = vectors(a, 0);
            let radius = a.float(2) as f32;
            boolean(point.distance_squared(center) <= radius * radius)
        }),
        (
            "segment_intersects_circle(segment_from: Vector2, segment_to: Vector2, circle_position: Vector2, \
                circle_radius: float) -> float",
            |_, a| float(segments::meets_circle(vectors(a, 0), vector2(a.get(2)), a.float(3) as f32).unwrap_or(-1.0)),
        ),
        (
            "segment_intersects_segment(from_a: Vector2, to_a: Vector2, from_b: Vector2, to_b: Vector2) -> Variant",
            |_, a| point_or_null(segments::segments_cross(vectors(a, 0), vectors(a, 2))),
        ),
        (
            "line_intersects_line(from_a: Vector2, dir_a: Vector2, from_b: Vector2, dir_b: Vector2) -> Variant",
            |_, a| point_or_null(segments::lines_cross(vectors(a, 0), vectors(a, 2))),
        ),
        (
            "get_closest_points_between_segments(p1: Vector2, q1: Vector2, p2: Vector2, q2: Vector2) \
                -> PackedVector2Array",
            |e, a| points(e, segments::closest_between(vectors(a, 0), vectors(a, 2))),
        ),
        ("get_closest_point_to_segment(point: Vector2, s1: Vector2, s2: Vector2) -> Vector2", |_, a| {
            closest(a, segments::closest_on_segment)
        }),
        ("get_closest_point_to_segment_uncapped(point: Vector2, s1: Vector2, s2: Vector2) -> Vector2", |_, a| {
            closest(a, segments::closest_on_line)
        }),
        ("point_is_inside_triangle(point: Vector2, a: Vector2, b: Vector2, c: Vector2) -> bool", |_, a| {
            boolean(polygons::triangle_contains(vectors(a, 1), vector2(a.get(0))))
        }),
        ("bresenham_line(from: Vector2i, to: Vector2i) -> Array[Vector2i]", |e, a| {
            let cells = segments::cells(e, cell(a.get(0)), cell(a.get(1)))?;
            e.list(Type::array_of(Plain::Of(Kind::Vector2i)), cells.into_iter().map(Value::Vector2i).collect())
        }),
        ("is_polygon_clockwise(polygon: PackedVector2Array) -> bool", |e, a| {
            boolean(polygons::is_clockwise(&polygon(e, a.get(0))?))
        }),
        ("is_point_in_polygon(point: Vector2, polygon: PackedVector2Array) -> bool", |e, a| {
            let polygon = polygon(e, a.get(1))?;
            boolean(polygons::contains(e, &polygon, vector2(a.get(0)))?)
        }),
        ("convex_hull(points: PackedVector2Array) -> PackedVector2Array", |e, a| {
            let all = polygon(e, a.get(0))?;
            let hull = polygons::convex_hull(e, all)?;
            points(e, hull)
        }),
        ("triangulate_polygon(polygon: PackedVector2Array) -> PackedInt32Array", |e, a| {
            let polygon = polygon(e, a.get(0))?;
            let triangles = triangles::of_polygon(e, &polygon)?;
            indices(e, &triangles)
        }),
        ("triangulate_delaunay(points: PackedVector2Array) -> PackedInt32Array", |e, a| {
            let all = polygon(e, a.get(0))?;
            let triangles = triangles::delaunay(e, all)?;
            indices(e, &triangles)
        }),
        ("decompose_polygon_in_convex(polygon: PackedVector2Array) -> Array[PackedVector2Array]", |e, a| {
            let polygon = polygon(e, a.get(0))?;
            let parts = convex::decompose(e, polygon)?;
            paths(e, parts)
        }),
        (
            "merge_polygons(polygon_a: PackedVector2Array, polygon_b: PackedVector2Array) -> Array[PackedVector2Array]",
            |e, a| clip(e, a, ClipType::Union, Subject::Polygon),
        ),
        (
            "clip_polygons(polygon_a: PackedVector2Array, polygon_b: PackedVector2Array) -> Array[PackedVector2Array]",
            |e, a| clip(e, a, ClipType::Difference, Subject::Polygon),
        ),
        (
            "intersect_polygons(polygon_a: PackedVector2Array, polygon_b: PackedVector2Array) \
                -> Array[PackedVector2Array]",
            |e, a| clip(e, a, ClipType::Intersection, Subject::Polygon),
        ),
        (
            "exclude_polygons(polygon_a: PackedVector2Array, polygon_b: PackedVector2Array) \
                -> Array[PackedVector2Array]",
            |e, a| clip(e, a, ClipType::Xor, Subject::Polygon),
        ),
        (
            "clip_polyline_with_polygon(polyline: PackedVector2Array, polygon: PackedVector2Array) \
                -> Array[PackedVector2Array]",
            |e, a| clip(e, a, ClipType::Difference, Subject::Polyline),
        ),
        (
            "intersect_polyline_with_polygon(polyline: PackedVector2Array, polygon: PackedVector2Array) \
                -> Array[PackedVector2Array]",
            |e, a| clip(e, a, ClipType::Intersection, Subject::Polyline),
        ),
        (
            "offset_polygon(polygon: PackedVector2Array, delta: float, join_type: PolyJoinType = JOIN_SQUARE) \
                -> Array[PackedVector2Array]",
            |e, a| offset(e, a, Shape::Polygon),
        ),
        (
            "offset_polyline(polyline: PackedVector2Array, delta: float, join_type: PolyJoinType = JOIN_SQUARE, \
                end_type: PolyEndType = END_SQUARE) -> Array[PackedVector2Array]",
            |e, a| {
                let shape = choice(ENDS, a.int(3))?;
                ensure(shape != Shape::Polygon, "a polyline cannot have `END_POLYGON`; use `offset_polygon`")?;
                offset(e, a, shape)
            },
        ),
        ("make_atlas(sizes: PackedVector2Array) -> Dictionary", make_atlas),
    ],
};

pub(super) fn cell(value: Value) -> [i32; 2] {
    if let Value::Vector2i(cell) = value { cell } else { [0; 2] }
}

pub(super) fn vector2(value: Value) -> Vec2 {
    if let Value::Vector2(parts) = value { parts.into() } else { Vec2::ZERO }
}

/// A 2D vector gets a `z` of 0.
pub(super) fn vector3(value: Value) -> Vec3 {
    if let Value::Vector3(parts) = value { parts.into() } else { vector2(value).extend(0.0) }
}

/// An item for a packed array of 2D or 3D vectors.
pub(super) fn vector(packed: Packed, it: Vec3) -> Value {
    if packed == Packed::Vector2 { Value::Vector2([it.x, it.y]) } else { Value::Vector3(it.into()) }
}

/// Makes a `PackedVector2Array`.
pub(super) fn points(e: &mut Evaluator<'_>, points: impl IntoIterator<Item = Vec2>) -> Outcome {
    e.list(Kind::Packed(Packed::Vector2).into(), points.into_iter().map(|it| Value::Vector2(it.into())).collect())
}

/// The meaning of a value of one of Godot's enums. `options` are in the enum's order.
pub(super) fn choice<T: Copy>(options: &[T], value: i64) -> Outcome<T> {
    let option = usize::try_from(value).ok().and_then(|at| options.get(at));
    option.copied().ok_or_else(|| Error::Invalid("the number is not one of the enum's options").into())
}

fn vectors<const N: usize>(a: Arguments<'_>, first: usize) -> [Vec2; N] {
    std::array::from_fn(|at| vector2(a.get(first + at)))
}

fn point_or_null(point: Option<Vec2>) -> Outcome {
    Ok(point.map_or(Value::Null, |it| Value::Vector2(it.into())))
}

fn closest(a: Arguments<'_>, find: fn(Vec3, Vec3, Vec3) -> Vec3) -> Outcome {
    Ok(vector(Packed::Vector2, find(vector3(a.get(0)), vector3(a.get(1)), vector3(a.get(2)))))
}

fn polygon(e: &mut Evaluator<'_>, array: Value) -> Outcome<Vec<Vec2>> {
    e.spend(1 + e.size(array)? / POINTS_PER_STEP)?;
    Ok(e.array(array)?.items.iter().copied().map(vector2).collect())
}

fn indices(e: &mut Evaluator<'_>, triangles: &[[usize; 3]]) -> Outcome {
    let corners = triangles.as_flattened().iter().map(|at| Value::Int(*at as i64));
    e.list(Kind::Packed(Packed::Int32).into(), corners.collect())
}

fn paths(e: &mut Evaluator<'_>, paths: Vec<Vec<Vec2>>) -> Outcome {
    let arrays = paths.into_iter().map(|path| points(e, path)).collect::<Outcome<_>>()?;
    e.list(Type::array_of(Plain::Of(Kind::Packed(Packed::Vector2))), arrays)
}

fn clip(e: &mut Evaluator<'_>, a: Arguments<'_>, operation: ClipType, subject: Subject) -> Outcome {
    let [first, second] = [polygon(e, a.get(0))?, polygon(e, a.get(1))?];
    let result = clipping::clip(e, operation, subject, [&first, &second])?;
    paths(e, result)
}

fn offset(e: &mut Evaluator<'_>, a: Arguments<'_>, shape: Shape) -> Outcome {
    let path = polygon(e, a.get(0))?;
    let result = offset::offset(e, path, a.float(1) as f32, choice(JOINS, a.int(2))?, shape)?;
    paths(e, result)
}

fn make_atlas(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let truncated = |size: &Vec2| Ok([to_i32(size.x.into())?, to_i32(size.y.into())?]);
    let sizes = polygon(e, a.get(0))?.iter().map(truncated).collect::<Outcome<Vec<_>>>()?;
    let atlas = atlas::make(e, &sizes)?;
    let places = points(e, atlas.places.iter().map(|&[x, y]| Vec2::new(x as f32, y as f32)))?;
    // In Godot, the size passes through a `Vector2`.
    let size = Value::Vector2i(atlas.size.map(|side| side as f32 as i32));
    let entries = [[e.string("points")?, places], [e.string("size")?, size]];
    e.map(Kind::Dictionary.into(), &entries)
}
