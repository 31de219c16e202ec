# Generated from games/frontier/schema/frontier.proto: change that instead of this file.
# `cargo run -p marchland-codegen` rewrites it.
# gdlint: disable=max-file-lines,max-public-methods,function-arguments-number,constant-name
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name Frontier
extends RefCounted
## The messages of frontier.proto.
##
## Every message has [code]encode()[/code], and a static [code]decode(bytes)[/code] that returns
## [code]null[/code] for bytes that are no such message. Of the members of a oneof, the one that
## is not [code]null[/code] is set.

## Kinds of entities.
enum Kind {
	NONE = 0,
	## A player's character.
	CHARACTER = 1,
	## A place where ore grows.
	ORE = 2,
	## An item on the ground.
	ITEM = 3,
	## An animal.
	ANIMAL = 4,
}

## Things that happen near.
enum Event {
	NONE = 0,
	## Somebody said something: Said.
	SAID = 4,
}

## Refines an entity's kind. A client that does not know a form draws the kind.
enum Form {
	## A player, a deer, or anything else.
	PLAIN = 0,
	## A character that the server controls.
	VILLAGER = 1,
	## An animal.
	SHEEP = 2,
	## An animal.
	CHICKEN = 3,
}

const GATHER := 1
const DROP := 2
const PICK_UP := 3
const SAY := 4
const INVENTORY := 5

# Unlike an inner class, a constant may have the name of one of the project's classes.
const Gather := _Gather
const Drop := _Drop
const PickUp := _PickUp
const Say := _Say
const Inventory := _Inventory
const Nothing := _Nothing
const Gathered := _Gathered
const Items := _Items
const Item := _Item
const Look := _Look
const Said := _Said
const GatherAnswer := _GatherAnswer
const PickUpAnswer := _PickUpAnswer
const InventoryAnswer := _InventoryAnswer


## The answer to [method gather].
class _GatherAnswer:
	extends MarchlandReply
	## What the game answers; [code]null[/code] if the action was not done.
	var gathered: _Gathered:
		get:
			return _Gathered.decode(body) if is_ok() else null


## Takes ore from the nearest vein within reach.
static func gather(client: MarchlandClient) -> _GatherAnswer:
	var reply := _GatherAnswer.new()
	await client.act(GATHER, _Gather.new().encode(), reply)
	return reply


## Lays an item down.
static func drop(client: MarchlandClient, item: int) -> MarchlandReply:
	var message := _Drop.new()
	message.item = item
	return await client.act(DROP, message.encode())


## The answer to [method pick_up].
class _PickUpAnswer:
	extends MarchlandReply
	## What the game answers; [code]null[/code] if the action was not done.
	var gathered: _Gathered:
		get:
			return _Gathered.decode(body) if is_ok() else null


## Picks up the nearest item within reach.
static func pick_up(client: MarchlandClient) -> _PickUpAnswer:
	var reply := _PickUpAnswer.new()
	await client.act(PICK_UP, _PickUp.new().encode(), reply)
	return reply


## Says something to those near.
static func say(client: MarchlandClient, text: String) -> MarchlandReply:
	var message := _Say.new()
	message.text = text
	return await client.act(SAY, message.encode())


## The answer to [method inventory].
class _InventoryAnswer:
	extends MarchlandReply
	## What the game answers; [code]null[/code] if the action was not done.
	var items: _Items:
		get:
			return _Items.decode(body) if is_ok() else null


## Asks what one holds.
static func inventory(client: MarchlandClient) -> _InventoryAnswer:
	var reply := _InventoryAnswer.new()
	await client.act(INVENTORY, _Inventory.new().encode(), reply)
	return reply


## Take ore from the nearest vein within reach.
class _Gather:
	extends RefCounted

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Gather:
		var reader := MarchlandReader.new(bytes)
		var read := _Gather.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		return PackedByteArray()

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			reader.skip(key, false)


## Put an item on the ground.
class _Drop:
	extends RefCounted
	var item := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Drop:
		var reader := MarchlandReader.new(bytes)
		var read := _Drop.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if item != 0:
			writer.write_uint64(8)
			writer.write_uint64(item)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				item = reader.read_uint64()
			else:
				reader.skip(key, key >> 3 == 1)


## Take the nearest item on the ground within reach.
class _PickUp:
	extends RefCounted

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _PickUp:
		var reader := MarchlandReader.new(bytes)
		var read := _PickUp.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		return PackedByteArray()

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			reader.skip(key, false)


## Say something to those near.
class _Say:
	extends RefCounted
	var text := ""

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Say:
		var reader := MarchlandReader.new(bytes)
		var read := _Say.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if not text.is_empty():
			writer.write_uint64(10)
			writer.write_string(text)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 10:
				text = reader.read_string()
			else:
				reader.skip(key, key >> 3 == 1)


## Ask for the own inventory. The reply is Items.
class _Inventory:
	extends RefCounted

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Inventory:
		var reader := MarchlandReader.new(bytes)
		var read := _Inventory.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		return PackedByteArray()

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			reader.skip(key, false)


## The answer to what either works or does not.
class _Nothing:
	extends RefCounted

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Nothing:
		var reader := MarchlandReader.new(bytes)
		var read := _Nothing.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		return PackedByteArray()

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			reader.skip(key, false)


## An ore item that came into the inventory.
class _Gathered:
	extends RefCounted
	var item := 0
	var kind := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Gathered:
		var reader := MarchlandReader.new(bytes)
		var read := _Gathered.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if item != 0:
			writer.write_uint64(8)
			writer.write_uint64(item)
		if kind != 0:
			writer.write_uint64(16)
			writer.write_uint32(kind)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				item = reader.read_uint64()
			elif key == 16:
				kind = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 2)


class _Items:
	extends RefCounted
	var items: Array[_Item] = []

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Items:
		var reader := MarchlandReader.new(bytes)
		var read := _Items.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		for element in items:
			writer.write_uint64(10)
			writer.write_bytes(element.encode())
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 10:
				var outer := reader.enter()
				var element := _Item.new()
				element.merge_from(reader)
				items.append(element)
				reader.leave(outer)
			else:
				reader.skip(key, key >> 3 == 1)


class _Item:
	extends RefCounted
	var id := 0
	var kind := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Item:
		var reader := MarchlandReader.new(bytes)
		var read := _Item.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if id != 0:
			writer.write_uint64(8)
			writer.write_uint64(id)
		if kind != 0:
			writer.write_uint64(16)
			writer.write_uint32(kind)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				id = reader.read_uint64()
			elif key == 16:
				kind = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 2)


## What an entity looks like.
class _Look:
	extends RefCounted
	## A colour; for ore and items, the kind of item: 0 to 3 are ores, 4 berries, 5 mushrooms, 6
	## firewood.
	var variant := 0
	## of an ore node: how often it can be gathered from
	var left := 0
	var form := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Look:
		var reader := MarchlandReader.new(bytes)
		var read := _Look.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if variant != 0:
			writer.write_uint64(8)
			writer.write_uint32(variant)
		if left != 0:
			writer.write_uint64(16)
			writer.write_uint32(left)
		if form != 0:
			writer.write_uint64(24)
			writer.write_int32(form)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				variant = reader.read_uint32()
			elif key == 16:
				left = reader.read_uint32()
			elif key == 24:
				form = reader.read_int32()
			else:
				reader.skip(key, key >> 3 <= 3)


## Somebody near said something.
class _Said:
	extends RefCounted
	var name := ""
	var text := ""

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _Said:
		var reader := MarchlandReader.new(bytes)
		var read := _Said.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if not name.is_empty():
			writer.write_uint64(10)
			writer.write_string(name)
		if not text.is_empty():
			writer.write_uint64(18)
			writer.write_string(text)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 10:
				name = reader.read_string()
			elif key == 18:
				text = reader.read_string()
			else:
				reader.skip(key, key >> 3 <= 2)
