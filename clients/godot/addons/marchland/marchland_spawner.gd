@icon("icon.svg")
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandSpawner
extends Node
## Displays the entities in view, with one scene for each kind.
##
## Like [MultiplayerSpawner], it adds nodes below [member spawn_path] and removes them. It moves
## [Node2D]s and [Node3D]s smoothly. A scene whose script has [code]var entity:
## MarchlandEntity[/code] gets the entity before it enters the tree.
##
## The game may free a spawned node. Its entity gets another when it next comes into view. A spawner
## that leaves the tree removes its nodes.

## A node was added.
signal spawned(node: Node)
## A node is about to be removed.
signal despawned(node: Node)

## The client whose view is displayed. It can be set at any time, for example to an autoload.
@export var client: MarchlandClient:
	set(value):
		if not is_same(value, client):
			client = value
			_invalidate()
## The parent of the spawned nodes.
@export_node_path("Node") var spawn_path := ^".."
## The scene for each of the game's entity kinds. Kinds without a scene are not displayed.
@export var scenes: Dictionary[int, PackedScene] = {}
## Whether nodes are rotated to the direction that their entities face.
@export var turns := true

# Instance ids, because the game may free the nodes.
var _node_ids: Dictionary[MarchlandEntity, int] = {}
var _world: MarchlandWorld
var _is_stale := false


func _init() -> void:
	# After the client has updated the entities.
	process_priority = 1


func _notification(what: int) -> void:
	if what == NOTIFICATION_ENTER_TREE or what == NOTIFICATION_EXIT_TREE:
		_invalidate()
	elif what == NOTIFICATION_PREDELETE:
		for id: int in _node_ids.values():
			var node := instance_from_id(id) as Node
			if node != null:
				node.queue_free()


func _process(_delta: float) -> void:
	if _is_stale or not is_instance_valid(client):
		return
	for entity in _node_ids:
		_place(node_of(entity), entity)


## The node that displays an entity, or [code]null[/code].
func node_of(entity: MarchlandEntity) -> Node:
	return instance_from_id(_node_ids[entity]) as Node if entity in _node_ids else null


func _place(node: Node, entity: MarchlandEntity) -> void:
	var place := client.to_scene(Vector2(entity.position.x, entity.position.z))
	var facing := entity.facing
	if turns and client.placement != null:
		facing = client.placement.direction_to_scene(Vector2.from_angle(facing)).angle()
		facing = fposmod(facing, TAU)
	if node is Node2D:
		var flat: Node2D = node
		flat.position = place
		if turns:
			flat.rotation = facing
	elif node is Node3D:
		var solid: Node3D = node
		solid.position = Vector3(place.x, entity.position.y * client.units_per_metre, place.y)
		if turns:
			# Models face -Z, which is north.
			solid.rotation.y = -facing - PI / 2.0


## The rebuild is deferred, because the parent may be busy adding or removing its children.
func _invalidate() -> void:
	if not _is_stale:
		_is_stale = true
		_rebuild.call_deferred()


func _rebuild() -> void:
	if _world != null:
		_world.entity_entered.disconnect(_spawn)
		_world.entity_left.disconnect(_despawn)
	for entity: MarchlandEntity in _node_ids.keys():
		_despawn(entity)
	_is_stale = false
	_world = client.world if is_inside_tree() and is_instance_valid(client) else null
	if _world == null:
		return
	_world.entity_entered.connect(_spawn)
	_world.entity_left.connect(_despawn)
	if not has_node(spawn_path):
		push_error("MarchlandSpawner: there is no node at the spawn_path %s." % spawn_path)
	for entity: MarchlandEntity in _world.entities.values():
		# A handler may have ended the session.
		if entity.id in _world.entities:
			_spawn(entity)


func _spawn(entity: MarchlandEntity) -> void:
	var scene: PackedScene = scenes.get(entity.kind)
	if scene == null or _is_stale or not is_instance_valid(client) or not has_node(spawn_path):
		return
	var node := scene.instantiate()
	# The node moves in every drawn frame. Godot would interpolate it again, also across teleports.
	node.physics_interpolation_mode = Node.PHYSICS_INTERPOLATION_MODE_OFF
	if "entity" in node:
		node.set("entity", entity)
	_place(node, entity)
	_node_ids[entity] = node.get_instance_id()
	get_node(spawn_path).add_child(node)
	spawned.emit(node)


func _despawn(entity: MarchlandEntity) -> void:
	var node := node_of(entity)
	_node_ids.erase(entity)
	if node != null:
		node.queue_free()
		despawned.emit(node)
