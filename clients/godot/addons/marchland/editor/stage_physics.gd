@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandStagePhysics
extends RefCounted
## A 3D scene as Godot's physics has it, in the scene's coordinates.
##
## For a running scene, that is its world. Otherwise it is a temporary space with the shapes that
## the export has read, which cannot reveal a missing body.

## A ray passes at most this many bodies that are not part of the level.
const PASSES_MAX := 16
const BODIES_PER_QUERY := 256

## The collision layers that are walls.
var mask := MarchlandWallMask.ALL
## Nodes whose bodies are not meant to be in the geometry, such as doors.
var left_out: Dictionary[Node, bool] = {}
## Nodes whose bodies were read through their plugin.
var terrains: Dictionary[Object, bool] = {}
var is_running: bool

var _scene: Node
var _space: RID
var _to_world := Transform3D.IDENTITY
# The bodies of the temporary space, with their paths and shapes.
var _paths: Dictionary[RID, String] = {}
var _shapes: Dictionary[Shape3D, bool] = {}


class Hit:
	var position: Vector3
	var normal: Vector3
	var path: String


func _init(scene: Node, running: bool) -> void:
	_scene = scene
	is_running = running
	if not running:
		_space = PhysicsServer3D.space_create()
		return
	_space = scene.get_viewport().find_world_3d().space
	var root := scene as Node3D
	if root != null:
		_to_world = root.global_transform * root.transform.affine_inverse()


func _notification(what: int) -> void:
	if what == NOTIFICATION_PREDELETE and not is_running:
		for body in _paths:
			PhysicsServer3D.free_rid(body)
		PhysicsServer3D.free_rid(_space)


## Physics on its own thread answers only during a physics frame.
func is_available() -> bool:
	var is_threaded: bool = ProjectSettings.get_setting("physics/3d/run_on_separate_thread", false)
	return not is_threaded or Engine.is_in_physics_frame()


func add_shape(shape: Shape3D, transform: Transform3D, path: String) -> void:
	if not is_running:
		var body := PhysicsServer3D.body_create()
		PhysicsServer3D.body_set_mode(body, PhysicsServer3D.BODY_MODE_STATIC)
		PhysicsServer3D.body_add_shape(body, shape.get_rid(), transform)
		PhysicsServer3D.body_set_space(body, _space)
		_paths[body] = path
		_shapes[shape] = true


## The first surface of the level on the way, or [code]null[/code].
func cast(from: Vector3, to: Vector3) -> Hit:
	var layers := mask if is_running else 1
	var ray := PhysicsRayQueryParameters3D.create(_to_world * from, _to_world * to, layers)
	for passed in PASSES_MAX:
		var found := PhysicsServer3D.space_get_direct_state(_space).intersect_ray(ray)
		if found.is_empty():
			break
		var hit := Hit.new()
		hit.path = _path_of(found)
		if hit.path:
			hit.position = _to_world.affine_inverse() * found.position
			hit.normal = _to_world.basis.inverse() * found.normal
			return hit
		ray.exclude += [found.rid]
	return null


## Calls [param add] with each shape, its transform and a path, for the static bodies that scripts
## have made without a collision node.
func read_bare_bodies(add: Callable) -> void:
	var everywhere := BoxShape3D.new()
	everywhere.size = Vector3.ONE * 2.0 * MarchlandStage.BOUNDS_MAX_M
	var query := PhysicsShapeQueryParameters3D.new()
	query.shape = everywhere
	query.collision_mask = mask
	var bodies: Dictionary[RID, Dictionary] = {}
	while is_running:
		query.exclude = bodies.keys()
		var state := PhysicsServer3D.space_get_direct_state(_space)
		var found := state.intersect_shape(query, BODIES_PER_QUERY)
		if found.is_empty():
			break
		for each in found:
			bodies[each.rid] = each
	bodies.sort()
	for body in bodies:
		var node: Object = bodies[body].collider
		var path := _path_of(bodies[body])
		var is_read := node is CollisionObject3D or node is CSGShape3D or node is GridMap
		if is_read or node in terrains or path.is_empty():
			continue
		var place: Transform3D = PhysicsServer3D.body_get_state(
			body, PhysicsServer3D.BODY_STATE_TRANSFORM
		)
		for index in PhysicsServer3D.body_get_shape_count(body):
			var offset := PhysicsServer3D.body_get_shape_transform(body, index)
			var shape := _resource_of(PhysicsServer3D.body_get_shape(body, index))
			add.call(shape, _to_world.affine_inverse() * place * offset, path)


## Empty for a body that is not part of the level.
func _path_of(found: Dictionary) -> String:
	var body: RID = found.rid
	var collider: Object = found.collider
	var node := collider as Node
	if node == null:
		var is_static := PhysicsServer3D.body_get_mode(body) == PhysicsServer3D.BODY_MODE_STATIC
		return _paths.get(body, "A body without a node" if is_static else "")
	var ancestor := node
	while ancestor != _scene:
		if ancestor == null or ancestor in left_out:
			return ""
		ancestor = ancestor.get_parent()
	if (
		node is not CollisionObject3D
		and PhysicsServer3D.body_get_mode(body) != PhysicsServer3D.BODY_MODE_STATIC
	):
		return ""
	return str(_scene.name) if node == _scene else str(_scene.get_path_to(node))


static func _resource_of(rid: RID) -> Shape3D:
	var data: Variant = PhysicsServer3D.shape_get_data(rid)
	var shape: Shape3D = SeparationRayShape3D.new()
	var values := {}
	match PhysicsServer3D.shape_get_type(rid):
		PhysicsServer3D.SHAPE_WORLD_BOUNDARY:
			shape = WorldBoundaryShape3D.new()
			values = {"plane": data}
		PhysicsServer3D.SHAPE_SPHERE:
			shape = SphereShape3D.new()
			values = {"radius": data}
		PhysicsServer3D.SHAPE_BOX:
			shape = BoxShape3D.new()
			values = {"size": data * 2.0}
		PhysicsServer3D.SHAPE_CAPSULE:
			shape = CapsuleShape3D.new()
			values = data
		PhysicsServer3D.SHAPE_CYLINDER:
			shape = CylinderShape3D.new()
			values = data
		PhysicsServer3D.SHAPE_CONVEX_POLYGON:
			shape = ConvexPolygonShape3D.new()
			values = {"points": data}
		PhysicsServer3D.SHAPE_CONCAVE_POLYGON:
			shape = ConcavePolygonShape3D.new()
			values = {"data": data.faces, "backface_collision": data.backface_collision}
		PhysicsServer3D.SHAPE_HEIGHTMAP:
			shape = HeightMapShape3D.new()
			values = {"map_width": data.width, "map_depth": data.depth, "map_data": data.heights}
	for key: String in values:
		shape.set(key, values[key])
	return shape
