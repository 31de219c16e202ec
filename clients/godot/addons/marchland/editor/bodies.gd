@tool
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandBodies
extends RefCounted
## Decides which physics bodies of a 2D or 3D scene are part of its level.

const MOVING: Array[String] = ["CharacterBody", "RigidBody", "PhysicalBone", "SoftBody"]
const MOTION_PATTERN := "^(global_)?(position|rotation|scale|skew|transform|quaternion|basis)"
const MOVES := "left out, because this kind of body moves"
const SWITCHED_OFF := "left out, because its process mode is Disabled"

var _scene: Node
var _report: MarchlandMapReport
# By instance id, because the nodes of scene tiles are freed.
var _animated: Dictionary[int, bool] = {}


func _init(scene: Node, report: MarchlandMapReport) -> void:
	_scene = scene
	_report = report
	watch(scene)


## Notes the nodes that animations and remote transforms in [param branch] move.
func watch(branch: Node) -> void:
	for mixer: AnimationMixer in branch.find_children("*", "AnimationMixer", true, false):
		for name in mixer.get_animation_list():
			if name != "RESET" and mixer.has_node(mixer.root_node):
				_watch_animation(mixer.get_animation(name), mixer.get_node(mixer.root_node))
	for type: String in ["RemoteTransform2D", "RemoteTransform3D"]:
		for remote in branch.find_children("*", type, true, false):
			var path: NodePath = remote.get("remote_path")
			_note(remote.get_node_or_null(path))


func moves(node: Node, path: String) -> bool:
	var is_animatable := _is(node, "AnimatableBody")
	if not is_animatable and not MOVING.any(func(type: String) -> bool: return _is(node, type)):
		return false
	if node.has_meta("static"):
		return not MarchlandOutlines.is_true(node.get_meta("static"))
	if not is_animatable or _may_move(node):
		return true
	_report.warn(
		path, "exported, because nothing seems to move it; else set the metadata static to false"
	)
	return false


## Whether Godot takes [param body] out of the physics. A paused level as a whole does not count.
func is_switched_off(body: Node) -> bool:
	var node := body
	while node != null and node != _scene and node.process_mode == Node.PROCESS_MODE_INHERIT:
		node = node.get_parent()
	if node == null or node == _scene or node.process_mode != Node.PROCESS_MODE_DISABLED:
		return false
	return body.get("disable_mode") == CollisionObject3D.DISABLE_MODE_REMOVE


func _watch_animation(animation: Animation, root: Node) -> void:
	var motion := RegEx.create_from_string(MOTION_PATTERN)
	for track in animation.get_track_count():
		var path := animation.track_get_path(track)
		var type := animation.track_get_type(track)
		var is_spatial := type >= Animation.TYPE_POSITION_3D and type <= Animation.TYPE_SCALE_3D
		if is_spatial or (path.get_subname_count() > 0 and motion.search(path.get_subname(0))):
			_note(root.get_node_or_null(path))


func _note(moved: Node) -> void:
	if moved != null:
		_animated[moved.get_instance_id()] = true


func _may_move(body: Node) -> bool:
	var node := body
	while node != null and node != _scene:
		var has_script := node.get_script() != null and node in [body, body.get_parent()]
		if (
			has_script
			or node.get_instance_id() in _animated
			or _is(node, "PathFollow")
			or node is BoneAttachment3D
		):
			return true
		node = node.get_parent()
	return false


static func _is(node: Node, type: String) -> bool:
	return node.is_class(type + "2D") or node.is_class(type + "3D")
