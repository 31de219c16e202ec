# Generated from proto/schema/client.proto: change that instead of this file.
# `cargo run -p marchland-codegen` rewrites it.
# gdlint: disable=max-file-lines,max-public-methods,function-arguments-number,constant-name
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandMessages
extends RefCounted
## The messages of client.proto.
##
## Every message has [code]encode()[/code], and a static [code]decode(bytes)[/code] that returns
## [code]null[/code] for bytes that are no such message. Of the members of a oneof, the one that
## is not [code]null[/code] is set.

# Unlike an inner class, a constant may have the name of one of the project's classes.
const ClientMessage := _ClientMessage
const HelloMessage := _HelloMessage
const SignInMessage := _SignInMessage
const ResumeMessage := _ResumeMessage
const CommandsMessage := _CommandsMessage
const InputMessage := _InputMessage
const MoveMessage := _MoveMessage
const ActionMessage := _ActionMessage
const PingMessage := _PingMessage
const GoodbyeMessage := _GoodbyeMessage
const ServerMessage := _ServerMessage
const WaitingMessage := _WaitingMessage
const WallsMessage := _WallsMessage
const WelcomeMessage := _WelcomeMessage
const FrameMessage := _FrameMessage
const ObstaclesMessage := _ObstaclesMessage
const ObstacleMessage := _ObstacleMessage
const InstanceMessage := _InstanceMessage
const PushMessage := _PushMessage
const SelfStateMessage := _SelfStateMessage
const GaitMessage := _GaitMessage
const EnterMessage := _EnterMessage
const LookMessage := _LookMessage
const ReplyMessage := _ReplyMessage
const AreaEventMessage := _AreaEventMessage
const PongMessage := _PongMessage
const RefusedMessage := _RefusedMessage


class _ClientMessage:
	extends RefCounted
	var hello: _HelloMessage
	var commands: _CommandsMessage
	var ping: _PingMessage
	var goodbye: _GoodbyeMessage

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _ClientMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _ClientMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if hello != null:
			writer.write_uint64(10)
			writer.write_bytes(hello.encode())
		if commands != null:
			writer.write_uint64(18)
			writer.write_bytes(commands.encode())
		if ping != null:
			writer.write_uint64(26)
			writer.write_bytes(ping.encode())
		if goodbye != null:
			writer.write_uint64(34)
			writer.write_bytes(goodbye.encode())
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 10:
				var outer := reader.enter()
				if hello == null:
					hello = _HelloMessage.new()
				hello.merge_from(reader)
				reader.leave(outer)
				commands = null
				ping = null
				goodbye = null
			elif key == 18:
				var outer := reader.enter()
				if commands == null:
					commands = _CommandsMessage.new()
				commands.merge_from(reader)
				reader.leave(outer)
				hello = null
				ping = null
				goodbye = null
			elif key == 26:
				var outer := reader.enter()
				if ping == null:
					ping = _PingMessage.new()
				ping.merge_from(reader)
				reader.leave(outer)
				hello = null
				commands = null
				goodbye = null
			elif key == 34:
				var outer := reader.enter()
				if goodbye == null:
					goodbye = _GoodbyeMessage.new()
				goodbye.merge_from(reader)
				reader.leave(outer)
				hello = null
				commands = null
				ping = null
			else:
				reader.skip(key, key >> 3 <= 4)


## First message of a connection, within five seconds.
class _HelloMessage:
	extends RefCounted
	## 1
	var protocol_version := 0
	var sign_in: _SignInMessage
	var resume: _ResumeMessage
	## free text for logs, at most 64 bytes
	var client_name := ""
	## the client knows Waiting, and stays in the queue for as long as it takes
	var can_wait := false
	## the client predicts movement, and wants Walls
	var wants_walls := false
	## how many entities the client can have in view, up to 256; 0 means 64
	var visible_max := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _HelloMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _HelloMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if protocol_version != 0:
			writer.write_uint64(8)
			writer.write_uint32(protocol_version)
		if sign_in != null:
			writer.write_uint64(18)
			writer.write_bytes(sign_in.encode())
		if resume != null:
			writer.write_uint64(26)
			writer.write_bytes(resume.encode())
		if not client_name.is_empty():
			writer.write_uint64(34)
			writer.write_string(client_name)
		if can_wait:
			writer.write_uint64(40)
			writer.write_bool(can_wait)
		if wants_walls:
			writer.write_uint64(48)
			writer.write_bool(wants_walls)
		if visible_max != 0:
			writer.write_uint64(56)
			writer.write_uint32(visible_max)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				protocol_version = reader.read_uint32()
			elif key == 18:
				var outer := reader.enter()
				if sign_in == null:
					sign_in = _SignInMessage.new()
				sign_in.merge_from(reader)
				reader.leave(outer)
				resume = null
			elif key == 26:
				var outer := reader.enter()
				if resume == null:
					resume = _ResumeMessage.new()
				resume.merge_from(reader)
				reader.leave(outer)
				sign_in = null
			elif key == 34:
				client_name = reader.read_string()
			elif key == 40:
				can_wait = reader.read_bool()
			elif key == 48:
				wants_walls = reader.read_bool()
			elif key == 56:
				visible_max = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 7)


class _SignInMessage:
	extends RefCounted
	## proves the account; names its world
	var token := ""
	## made if the account has none of this name; 1 to 32 bytes of UTF-8
	var character_name := ""

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _SignInMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _SignInMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if not token.is_empty():
			writer.write_uint64(10)
			writer.write_string(token)
		if not character_name.is_empty():
			writer.write_uint64(18)
			writer.write_string(character_name)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 10:
				token = reader.read_string()
			elif key == 18:
				character_name = reader.read_string()
			else:
				reader.skip(key, key >> 3 <= 2)


## Back to a session, over any edge, without signing in again.
class _ResumeMessage:
	extends RefCounted
	var character_id := 0
	var session_epoch := 0
	## from Welcome
	var resume_secret := PackedByteArray()
	## higher than any used before in this session epoch
	var attach_number := 0
	## newest Reply or Event that this client has
	var last_reply_seq := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _ResumeMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _ResumeMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if character_id != 0:
			writer.write_uint64(8)
			writer.write_uint64(character_id)
		if session_epoch != 0:
			writer.write_uint64(16)
			writer.write_uint64(session_epoch)
		if not resume_secret.is_empty():
			writer.write_uint64(26)
			writer.write_bytes(resume_secret)
		if attach_number != 0:
			writer.write_uint64(32)
			writer.write_uint32(attach_number)
		if last_reply_seq != 0:
			writer.write_uint64(40)
			writer.write_uint64(last_reply_seq)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				character_id = reader.read_uint64()
			elif key == 16:
				session_epoch = reader.read_uint64()
			elif key == 26:
				resume_secret = reader.read_bytes()
			elif key == 32:
				attach_number = reader.read_uint32()
			elif key == 40:
				last_reply_seq = reader.read_uint64()
			else:
				reader.skip(key, key >> 3 <= 5)


class _CommandsMessage:
	extends RefCounted
	## consecutive sequence numbers, at most 64
	var inputs: Array[_InputMessage] = []
	## newest Reply or Event received; the server forgets those
	var acked_reply_seq := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _CommandsMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _CommandsMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		for element in inputs:
			writer.write_uint64(10)
			writer.write_bytes(element.encode())
		if acked_reply_seq != 0:
			writer.write_uint64(16)
			writer.write_uint64(acked_reply_seq)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 10:
				var outer := reader.enter()
				var element := _InputMessage.new()
				element.merge_from(reader)
				inputs.append(element)
				reader.leave(outer)
			elif key == 16:
				acked_reply_seq = reader.read_uint64()
			else:
				reader.skip(key, key >> 3 <= 2)


class _InputMessage:
	extends RefCounted
	## 1, 2, 3, … without gaps
	var seq := 0
	## the client's own count, returned in nothing, kept for replays
	var client_tick := 0
	## movement time that this input covers, 0 to 250
	var duration_ms := 0
	var move: _MoveMessage
	var action: _ActionMessage

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _InputMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _InputMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if seq != 0:
			writer.write_uint64(8)
			writer.write_uint64(seq)
		if client_tick != 0:
			writer.write_uint64(16)
			writer.write_uint64(client_tick)
		if duration_ms != 0:
			writer.write_uint64(24)
			writer.write_uint32(duration_ms)
		if move != null:
			writer.write_uint64(34)
			writer.write_bytes(move.encode())
		if action != null:
			writer.write_uint64(42)
			writer.write_bytes(action.encode())
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				seq = reader.read_uint64()
			elif key == 16:
				client_tick = reader.read_uint64()
			elif key == 24:
				duration_ms = reader.read_uint32()
			elif key == 34:
				var outer := reader.enter()
				if move == null:
					move = _MoveMessage.new()
				move.merge_from(reader)
				reader.leave(outer)
				action = null
			elif key == 42:
				var outer := reader.enter()
				if action == null:
					action = _ActionMessage.new()
				action.merge_from(reader)
				reader.leave(outer)
				move = null
			else:
				reader.skip(key, key >> 3 <= 5)


## Walk. The vector's length is the share of full speed, at most 1.
class _MoveMessage:
	extends RefCounted
	## east
	var x := 0.0
	## south
	var z := 0.0
	## where the character looks: 0 to 255 for a full turn, 0 is east, 64 south. Add 4096 to jump
	var yaw := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _MoveMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _MoveMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if x != 0.0:
			writer.write_uint64(13)
			writer.write_float(x)
		if z != 0.0:
			writer.write_uint64(21)
			writer.write_float(z)
		if yaw != 0:
			writer.write_uint64(24)
			writer.write_uint32(yaw)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 13:
				x = reader.read_float()
			elif key == 21:
				z = reader.read_float()
			elif key == 24:
				yaw = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 3)


## Whatever the game defines.
class _ActionMessage:
	extends RefCounted
	var code := 0
	## at most 1024 bytes
	var body := PackedByteArray()

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _ActionMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _ActionMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if code != 0:
			writer.write_uint64(8)
			writer.write_uint32(code)
		if not body.is_empty():
			writer.write_uint64(18)
			writer.write_bytes(body)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				code = reader.read_uint32()
			elif key == 18:
				body = reader.read_bytes()
			else:
				reader.skip(key, key >> 3 <= 2)


class _PingMessage:
	extends RefCounted
	var client_ms := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _PingMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _PingMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if client_ms != 0:
			writer.write_uint64(8)
			writer.write_uint64(client_ms)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				client_ms = reader.read_uint64()
			else:
				reader.skip(key, key >> 3 == 1)


## Ends the session: the character leaves the world.
class _GoodbyeMessage:
	extends RefCounted

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _GoodbyeMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _GoodbyeMessage.new()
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


class _ServerMessage:
	extends RefCounted
	var welcome: _WelcomeMessage
	var frame: _FrameMessage
	var pong: _PongMessage
	var refused: _RefusedMessage
	## to clients that can
	var waiting: _WaitingMessage
	## to clients that asked
	var walls: _WallsMessage

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _ServerMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _ServerMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if welcome != null:
			writer.write_uint64(10)
			writer.write_bytes(welcome.encode())
		if frame != null:
			writer.write_uint64(18)
			writer.write_bytes(frame.encode())
		if pong != null:
			writer.write_uint64(26)
			writer.write_bytes(pong.encode())
		if refused != null:
			writer.write_uint64(34)
			writer.write_bytes(refused.encode())
		if waiting != null:
			writer.write_uint64(42)
			writer.write_bytes(waiting.encode())
		if walls != null:
			writer.write_uint64(50)
			writer.write_bytes(walls.encode())
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 10:
				var outer := reader.enter()
				if welcome == null:
					welcome = _WelcomeMessage.new()
				welcome.merge_from(reader)
				reader.leave(outer)
				frame = null
				pong = null
				refused = null
				waiting = null
				walls = null
			elif key == 18:
				var outer := reader.enter()
				if frame == null:
					frame = _FrameMessage.new()
				frame.merge_from(reader)
				reader.leave(outer)
				welcome = null
				pong = null
				refused = null
				waiting = null
				walls = null
			elif key == 26:
				var outer := reader.enter()
				if pong == null:
					pong = _PongMessage.new()
				pong.merge_from(reader)
				reader.leave(outer)
				welcome = null
				frame = null
				refused = null
				waiting = null
				walls = null
			elif key == 34:
				var outer := reader.enter()
				if refused == null:
					refused = _RefusedMessage.new()
				refused.merge_from(reader)
				reader.leave(outer)
				welcome = null
				frame = null
				pong = null
				waiting = null
				walls = null
			elif key == 42:
				var outer := reader.enter()
				if waiting == null:
					waiting = _WaitingMessage.new()
				waiting.merge_from(reader)
				reader.leave(outer)
				welcome = null
				frame = null
				pong = null
				refused = null
				walls = null
			elif key == 50:
				var outer := reader.enter()
				if walls == null:
					walls = _WallsMessage.new()
				walls.merge_from(reader)
				reader.leave(outer)
				welcome = null
				frame = null
				pong = null
				refused = null
				waiting = null
			else:
				reader.skip(key, key >> 3 <= 6)


## Many sign in at once: this one is in the queue. Comes about every second until Welcome.
class _WaitingMessage:
	extends RefCounted
	## who come before it at this edge
	var ahead := 0
	## about so long until its turn
	var wait_ms := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _WaitingMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _WaitingMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if ahead != 0:
			writer.write_uint64(8)
			writer.write_uint32(ahead)
		if wait_ms != 0:
			writer.write_uint64(16)
			writer.write_uint32(wait_ms)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				ahead = reader.read_uint32()
			elif key == 16:
				wait_ms = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 2)


## The tiles that block movement. Sent before Welcome, when an upgrade changes the world's
## content, and before the first frame in an instance or back in the world.
class _WallsMessage:
	extends RefCounted
	## the content that they belong to
	var content_hash := 0
	## tiles of one copy of the map, eastward; 0 if this edge cannot describe the walls
	var width := 0
	## southward
	var height := 0
	var tile_m := 0.0
	## copies of the map, eastward
	var columns := 0
	## southward
	var rows := 0
	## zlib; one bit per tile of one copy, row by row, the lowest bit of a byte first
	var solid := PackedByteArray()
	## set if the map is a level, which has gravity and no tiles
	var level_id := ""
	## its file, if that is at most 128 KiB
	var level := PackedByteArray()
	## the map's north-west tile; column 0 begins at x = 0
	var first_column := 0
	var first_row := 0
	## replaces `width` unless both are 0, because older clients would misplace the walls
	var shifted_width := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _WallsMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _WallsMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if content_hash != 0:
			writer.write_uint64(9)
			writer.write_fixed64(content_hash)
		if width != 0:
			writer.write_uint64(16)
			writer.write_uint32(width)
		if height != 0:
			writer.write_uint64(24)
			writer.write_uint32(height)
		if tile_m != 0.0:
			writer.write_uint64(37)
			writer.write_float(tile_m)
		if columns != 0:
			writer.write_uint64(40)
			writer.write_uint32(columns)
		if rows != 0:
			writer.write_uint64(48)
			writer.write_uint32(rows)
		if not solid.is_empty():
			writer.write_uint64(58)
			writer.write_bytes(solid)
		if not level_id.is_empty():
			writer.write_uint64(66)
			writer.write_string(level_id)
		if not level.is_empty():
			writer.write_uint64(74)
			writer.write_bytes(level)
		if first_column != 0:
			writer.write_uint64(80)
			writer.write_sint32(first_column)
		if first_row != 0:
			writer.write_uint64(88)
			writer.write_sint32(first_row)
		if shifted_width != 0:
			writer.write_uint64(96)
			writer.write_uint32(shifted_width)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 9:
				content_hash = reader.read_fixed64()
			elif key == 16:
				width = reader.read_uint32()
			elif key == 24:
				height = reader.read_uint32()
			elif key == 37:
				tile_m = reader.read_float()
			elif key == 40:
				columns = reader.read_uint32()
			elif key == 48:
				rows = reader.read_uint32()
			elif key == 58:
				solid = reader.read_bytes()
			elif key == 66:
				level_id = reader.read_string()
			elif key == 74:
				level = reader.read_bytes()
			elif key == 80:
				first_column = reader.read_sint32()
			elif key == 88:
				first_row = reader.read_sint32()
			elif key == 96:
				shifted_width = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 12)


class _WelcomeMessage:
	extends RefCounted
	var protocol_version := 0
	var rules_version := 0
	## of the world's content: map and tables
	var content_hash := 0
	var character_id := 0
	var session_epoch := 0
	## 32 bytes; empty in the answer to Resume
	var resume_secret := PackedByteArray()
	## sequence number that the next input must carry
	var next_seq := 0
	var self_entity := 0
	var tick_ms := 0
	var region := 0
	var world := ""
	## m/s
	var max_speed := 0.0
	## in force now
	var attach_number := 0
	## addresses of the world's edges: where to go when this one fails
	var edges: Array[String] = []

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _WelcomeMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _WelcomeMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if protocol_version != 0:
			writer.write_uint64(8)
			writer.write_uint32(protocol_version)
		if rules_version != 0:
			writer.write_uint64(16)
			writer.write_uint64(rules_version)
		if content_hash != 0:
			writer.write_uint64(25)
			writer.write_fixed64(content_hash)
		if character_id != 0:
			writer.write_uint64(32)
			writer.write_uint64(character_id)
		if session_epoch != 0:
			writer.write_uint64(40)
			writer.write_uint64(session_epoch)
		if not resume_secret.is_empty():
			writer.write_uint64(50)
			writer.write_bytes(resume_secret)
		if next_seq != 0:
			writer.write_uint64(56)
			writer.write_uint64(next_seq)
		if self_entity != 0:
			writer.write_uint64(64)
			writer.write_uint64(self_entity)
		if tick_ms != 0:
			writer.write_uint64(72)
			writer.write_uint32(tick_ms)
		if region != 0:
			writer.write_uint64(80)
			writer.write_uint32(region)
		if not world.is_empty():
			writer.write_uint64(90)
			writer.write_string(world)
		if max_speed != 0.0:
			writer.write_uint64(101)
			writer.write_float(max_speed)
		if attach_number != 0:
			writer.write_uint64(104)
			writer.write_uint32(attach_number)
		for element in edges:
			writer.write_uint64(114)
			writer.write_string(element)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				protocol_version = reader.read_uint32()
			elif key == 16:
				rules_version = reader.read_uint64()
			elif key == 25:
				content_hash = reader.read_fixed64()
			elif key == 32:
				character_id = reader.read_uint64()
			elif key == 40:
				session_epoch = reader.read_uint64()
			elif key == 50:
				resume_secret = reader.read_bytes()
			elif key == 56:
				next_seq = reader.read_uint64()
			elif key == 64:
				self_entity = reader.read_uint64()
			elif key == 72:
				tick_ms = reader.read_uint32()
			elif key == 80:
				region = reader.read_uint32()
			elif key == 90:
				world = reader.read_string()
			elif key == 101:
				max_speed = reader.read_float()
			elif key == 104:
				attach_number = reader.read_uint32()
			elif key == 114:
				edges.append(reader.read_string())
			else:
				reader.skip(key, key >> 3 <= 14)


## One tick of the client's own region, as far as it may see it.
class _FrameMessage:
	extends RefCounted
	var region := 0
	var tick := 0
	## region time: milliseconds since 1970 that never go back
	var server_ms := 0
	## percent of real time at which ticks come; absent is 100
	var time_rate := 0
	## every input up to here is committed
	var applied_seq := 0
	## absent when nothing of it changed since the frame before
	var self_value: _SelfStateMessage
	## comes into view; sets the alias
	var enters: Array[_EnterMessage] = []
	## aliases that go out of view
	var leaves := PackedByteArray()
	## movement of aliases in view: see README.md
	var motion := PackedByteArray()
	## changed appearance of aliases in view
	var looks: Array[_LookMessage] = []
	## numbered with events, in order
	var replies: Array[_ReplyMessage] = []
	## forget every alias first: this frame is complete
	var full := false
	## best effort
	var area_events: Array[_AreaEventMessage] = []
	## counts the frames of this connection: 1, 2, 3, … without gaps
	var frame_seq := 0
	## events from services; at most once
	var pushes: Array[_PushMessage] = []
	## pushes may be missing before this frame: fetch the state that they describe
	var resync := false
	## only in a full frame: the instance that the character is in; absent in the world
	var instance: _InstanceMessage
	## replaces the earlier ones; absent if they are unchanged, or in a full frame if none
	var obstacles: _ObstaclesMessage

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _FrameMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _FrameMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if region != 0:
			writer.write_uint64(8)
			writer.write_uint32(region)
		if tick != 0:
			writer.write_uint64(16)
			writer.write_uint64(tick)
		if server_ms != 0:
			writer.write_uint64(24)
			writer.write_uint64(server_ms)
		if time_rate != 0:
			writer.write_uint64(32)
			writer.write_uint32(time_rate)
		if applied_seq != 0:
			writer.write_uint64(40)
			writer.write_uint64(applied_seq)
		if self_value != null:
			writer.write_uint64(50)
			writer.write_bytes(self_value.encode())
		for element in enters:
			writer.write_uint64(58)
			writer.write_bytes(element.encode())
		if not leaves.is_empty():
			writer.write_uint64(66)
			writer.write_bytes(leaves)
		if not motion.is_empty():
			writer.write_uint64(74)
			writer.write_bytes(motion)
		for element in looks:
			writer.write_uint64(82)
			writer.write_bytes(element.encode())
		for element in replies:
			writer.write_uint64(90)
			writer.write_bytes(element.encode())
		if full:
			writer.write_uint64(96)
			writer.write_bool(full)
		for element in area_events:
			writer.write_uint64(106)
			writer.write_bytes(element.encode())
		if frame_seq != 0:
			writer.write_uint64(112)
			writer.write_uint32(frame_seq)
		for element in pushes:
			writer.write_uint64(122)
			writer.write_bytes(element.encode())
		if resync:
			writer.write_uint64(128)
			writer.write_bool(resync)
		if instance != null:
			writer.write_uint64(138)
			writer.write_bytes(instance.encode())
		if obstacles != null:
			writer.write_uint64(146)
			writer.write_bytes(obstacles.encode())
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				region = reader.read_uint32()
			elif key == 16:
				tick = reader.read_uint64()
			elif key == 24:
				server_ms = reader.read_uint64()
			elif key == 32:
				time_rate = reader.read_uint32()
			elif key == 40:
				applied_seq = reader.read_uint64()
			elif key == 50:
				var outer := reader.enter()
				if self_value == null:
					self_value = _SelfStateMessage.new()
				self_value.merge_from(reader)
				reader.leave(outer)
			elif key == 58:
				var outer := reader.enter()
				var element := _EnterMessage.new()
				element.merge_from(reader)
				enters.append(element)
				reader.leave(outer)
			elif key == 66:
				leaves = reader.read_bytes()
			elif key == 74:
				motion = reader.read_bytes()
			elif key == 82:
				var outer := reader.enter()
				var element := _LookMessage.new()
				element.merge_from(reader)
				looks.append(element)
				reader.leave(outer)
			elif key == 90:
				var outer := reader.enter()
				var element := _ReplyMessage.new()
				element.merge_from(reader)
				replies.append(element)
				reader.leave(outer)
			elif key == 96:
				full = reader.read_bool()
			elif key == 106:
				var outer := reader.enter()
				var element := _AreaEventMessage.new()
				element.merge_from(reader)
				area_events.append(element)
				reader.leave(outer)
			elif key == 112:
				frame_seq = reader.read_uint32()
			elif key == 122:
				var outer := reader.enter()
				var element := _PushMessage.new()
				element.merge_from(reader)
				pushes.append(element)
				reader.leave(outer)
			elif key == 128:
				resync = reader.read_bool()
			elif key == 138:
				var outer := reader.enter()
				if instance == null:
					instance = _InstanceMessage.new()
				instance.merge_from(reader)
				reader.leave(outer)
			elif key == 146:
				var outer := reader.enter()
				if obstacles == null:
					obstacles = _ObstaclesMessage.new()
				obstacles.merge_from(reader)
				reader.leave(outer)
			else:
				reader.skip(key, key >> 3 <= 18)


## The closed doors and other walls that rules have placed near the character.
class _ObstaclesMessage:
	extends RefCounted
	## the nearest 256
	var boxes: Array[_ObstacleMessage] = []

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _ObstaclesMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _ObstaclesMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		for element in boxes:
			writer.write_uint64(10)
			writer.write_bytes(element.encode())
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 10:
				var outer := reader.enter()
				var element := _ObstacleMessage.new()
				element.merge_from(reader)
				boxes.append(element)
				reader.leave(outer)
			else:
				reader.skip(key, key >> 3 == 1)


## A rectangle that blocks movement, in 1/64 m.
class _ObstacleMessage:
	extends RefCounted
	## its centre
	var x := 0
	var z := 0
	## from its centre to its east side
	var half_x := 0
	var half_z := 0
	## in a 3D level, its underside
	var y := 0
	var height := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _ObstacleMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _ObstacleMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if x != 0:
			writer.write_uint64(8)
			writer.write_sint32(x)
		if z != 0:
			writer.write_uint64(16)
			writer.write_sint32(z)
		if half_x != 0:
			writer.write_uint64(24)
			writer.write_uint32(half_x)
		if half_z != 0:
			writer.write_uint64(32)
			writer.write_uint32(half_z)
		if y != 0:
			writer.write_uint64(40)
			writer.write_sint32(y)
		if height != 0:
			writer.write_uint64(48)
			writer.write_uint32(height)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				x = reader.read_sint32()
			elif key == 16:
				z = reader.read_sint32()
			elif key == 24:
				half_x = reader.read_uint32()
			elif key == 32:
				half_z = reader.read_uint32()
			elif key == 40:
				y = reader.read_sint32()
			elif key == 48:
				height = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 6)


## A dungeon, a room, a match, or one of the game's further maps. It has its own walls and
## coordinates.
class _InstanceMessage:
	extends RefCounted
	## differs between any two instances of a world
	var serial := 0
	## the game's name for it, by which a client chooses the map to load
	var template := ""

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _InstanceMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _InstanceMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if serial != 0:
			writer.write_uint64(8)
			writer.write_uint64(serial)
		if not template.is_empty():
			writer.write_uint64(18)
			writer.write_string(template)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				serial = reader.read_uint64()
			elif key == 18:
				template = reader.read_string()
			else:
				reader.skip(key, key >> 3 <= 2)


class _PushMessage:
	extends RefCounted
	var code := 0
	var body := PackedByteArray()

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _PushMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _PushMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if code != 0:
			writer.write_uint64(8)
			writer.write_uint32(code)
		if not body.is_empty():
			writer.write_uint64(18)
			writer.write_bytes(body)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				code = reader.read_uint32()
			elif key == 18:
				body = reader.read_bytes()
			else:
				reader.skip(key, key >> 3 <= 2)


## The client's own movement, all of it: enough to predict and to reconcile.
class _SelfStateMessage:
	extends RefCounted
	var x := 0.0
	## height
	var y := 0.0
	var z := 0.0
	var vx := 0.0
	var vy := 0.0
	var vz := 0.0
	var yaw := 0
	var flags := 0
	## changes when the position jumped: do not smooth
	var discontinuity := 0
	## input whose movement time was used last
	var move_seq := 0
	## how much of it is still to come
	var move_left_ms := 0
	## absent: the character walks at Welcome.max_speed, and does not dash
	var gait: _GaitMessage

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _SelfStateMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _SelfStateMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if x != 0.0:
			writer.write_uint64(13)
			writer.write_float(x)
		if y != 0.0:
			writer.write_uint64(21)
			writer.write_float(y)
		if z != 0.0:
			writer.write_uint64(29)
			writer.write_float(z)
		if vx != 0.0:
			writer.write_uint64(37)
			writer.write_float(vx)
		if vy != 0.0:
			writer.write_uint64(45)
			writer.write_float(vy)
		if vz != 0.0:
			writer.write_uint64(53)
			writer.write_float(vz)
		if yaw != 0:
			writer.write_uint64(56)
			writer.write_uint32(yaw)
		if flags != 0:
			writer.write_uint64(64)
			writer.write_uint32(flags)
		if discontinuity != 0:
			writer.write_uint64(72)
			writer.write_uint32(discontinuity)
		if move_seq != 0:
			writer.write_uint64(80)
			writer.write_uint64(move_seq)
		if move_left_ms != 0:
			writer.write_uint64(88)
			writer.write_uint32(move_left_ms)
		if gait != null:
			writer.write_uint64(98)
			writer.write_bytes(gait.encode())
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 13:
				x = reader.read_float()
			elif key == 21:
				y = reader.read_float()
			elif key == 29:
				z = reader.read_float()
			elif key == 37:
				vx = reader.read_float()
			elif key == 45:
				vy = reader.read_float()
			elif key == 53:
				vz = reader.read_float()
			elif key == 56:
				yaw = reader.read_uint32()
			elif key == 64:
				flags = reader.read_uint32()
			elif key == 72:
				discontinuity = reader.read_uint32()
			elif key == 80:
				move_seq = reader.read_uint64()
			elif key == 88:
				move_left_ms = reader.read_uint32()
			elif key == 98:
				var outer := reader.enter()
				if gait == null:
					gait = _GaitMessage.new()
				gait.merge_from(reader)
				reader.leave(outer)
			else:
				reader.skip(key, key >> 3 <= 12)


## What the rules do to the character's movement.
class _GaitMessage:
	extends RefCounted
	## m/s for the moves that are still to come; 0 roots the character
	var speed := 0.0
	## the velocity of a dash or a knock-back, in m/s
	var dash_x := 0.0
	var dash_z := 0.0
	## it runs in steps of tick_ms, before the moves that are still to come
	var dash_left_ms := 0
	## in a level: keep sending moves until the character has landed
	var airborne := false
	## its upward speed then, in m/s
	var rise := 0.0
	## the region has run so much of a flight without moves, and skips as much of the next ones
	var ahead_ms := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _GaitMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _GaitMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if speed != 0.0:
			writer.write_uint64(13)
			writer.write_float(speed)
		if dash_x != 0.0:
			writer.write_uint64(21)
			writer.write_float(dash_x)
		if dash_z != 0.0:
			writer.write_uint64(29)
			writer.write_float(dash_z)
		if dash_left_ms != 0:
			writer.write_uint64(32)
			writer.write_uint32(dash_left_ms)
		if airborne:
			writer.write_uint64(40)
			writer.write_bool(airborne)
		if rise != 0.0:
			writer.write_uint64(53)
			writer.write_float(rise)
		if ahead_ms != 0:
			writer.write_uint64(56)
			writer.write_uint32(ahead_ms)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 13:
				speed = reader.read_float()
			elif key == 21:
				dash_x = reader.read_float()
			elif key == 29:
				dash_z = reader.read_float()
			elif key == 32:
				dash_left_ms = reader.read_uint32()
			elif key == 40:
				airborne = reader.read_bool()
			elif key == 53:
				rise = reader.read_float()
			elif key == 56:
				ahead_ms = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 7)


class _EnterMessage:
	extends RefCounted
	## 0 to 127, or to 255 if Hello.visible_max is above 64
	var alias := 0
	var entity := 0
	## the game's
	var kind := 0
	var name := ""
	## the game's
	var look := PackedByteArray()
	## in 1/64 m, like all packed positions
	var x := 0
	var y := 0
	var z := 0
	var yaw := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _EnterMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _EnterMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if alias != 0:
			writer.write_uint64(8)
			writer.write_uint32(alias)
		if entity != 0:
			writer.write_uint64(16)
			writer.write_uint64(entity)
		if kind != 0:
			writer.write_uint64(24)
			writer.write_uint32(kind)
		if not name.is_empty():
			writer.write_uint64(34)
			writer.write_string(name)
		if not look.is_empty():
			writer.write_uint64(42)
			writer.write_bytes(look)
		if x != 0:
			writer.write_uint64(48)
			writer.write_sint32(x)
		if y != 0:
			writer.write_uint64(56)
			writer.write_sint32(y)
		if z != 0:
			writer.write_uint64(64)
			writer.write_sint32(z)
		if yaw != 0:
			writer.write_uint64(72)
			writer.write_uint32(yaw)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				alias = reader.read_uint32()
			elif key == 16:
				entity = reader.read_uint64()
			elif key == 24:
				kind = reader.read_uint32()
			elif key == 34:
				name = reader.read_string()
			elif key == 42:
				look = reader.read_bytes()
			elif key == 48:
				x = reader.read_sint32()
			elif key == 56:
				y = reader.read_sint32()
			elif key == 64:
				z = reader.read_sint32()
			elif key == 72:
				yaw = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 9)


class _LookMessage:
	extends RefCounted
	var alias := 0
	var look := PackedByteArray()

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _LookMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _LookMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if alias != 0:
			writer.write_uint64(8)
			writer.write_uint32(alias)
		if not look.is_empty():
			writer.write_uint64(18)
			writer.write_bytes(look)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				alias = reader.read_uint32()
			elif key == 18:
				look = reader.read_bytes()
			else:
				reader.skip(key, key >> 3 <= 2)


## An answer to one input (command_seq > 0) or an event for this character alone (command_seq 0).
class _ReplyMessage:
	extends RefCounted
	var reply_seq := 0
	var command_seq := 0
	## 0 is success; else a stable refusal code
	var code := 0
	## the game's
	var body := PackedByteArray()

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _ReplyMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _ReplyMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if reply_seq != 0:
			writer.write_uint64(8)
			writer.write_uint64(reply_seq)
		if command_seq != 0:
			writer.write_uint64(16)
			writer.write_uint64(command_seq)
		if code != 0:
			writer.write_uint64(24)
			writer.write_uint32(code)
		if not body.is_empty():
			writer.write_uint64(34)
			writer.write_bytes(body)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				reply_seq = reader.read_uint64()
			elif key == 16:
				command_seq = reader.read_uint64()
			elif key == 24:
				code = reader.read_uint32()
			elif key == 34:
				body = reader.read_bytes()
			else:
				reader.skip(key, key >> 3 <= 4)


class _AreaEventMessage:
	extends RefCounted
	var kind := 0
	var x := 0
	var z := 0
	var body := PackedByteArray()
	var y := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _AreaEventMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _AreaEventMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if kind != 0:
			writer.write_uint64(8)
			writer.write_uint32(kind)
		if x != 0:
			writer.write_uint64(16)
			writer.write_sint32(x)
		if z != 0:
			writer.write_uint64(24)
			writer.write_sint32(z)
		if not body.is_empty():
			writer.write_uint64(34)
			writer.write_bytes(body)
		if y != 0:
			writer.write_uint64(40)
			writer.write_sint32(y)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				kind = reader.read_uint32()
			elif key == 16:
				x = reader.read_sint32()
			elif key == 24:
				z = reader.read_sint32()
			elif key == 34:
				body = reader.read_bytes()
			elif key == 40:
				y = reader.read_sint32()
			else:
				reader.skip(key, key >> 3 <= 5)


class _PongMessage:
	extends RefCounted
	var client_ms := 0
	## the edge's clock
	var server_ms := 0
	## the client's region has no owner that is heard, for so long; 0: it has one
	var stands_still_ms := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _PongMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _PongMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if client_ms != 0:
			writer.write_uint64(8)
			writer.write_uint64(client_ms)
		if server_ms != 0:
			writer.write_uint64(16)
			writer.write_uint64(server_ms)
		if stands_still_ms != 0:
			writer.write_uint64(24)
			writer.write_uint32(stands_still_ms)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				client_ms = reader.read_uint64()
			elif key == 16:
				server_ms = reader.read_uint64()
			elif key == 24:
				stands_still_ms = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 3)


## The last message before the server closes.
class _RefusedMessage:
	extends RefCounted
	## stable; README.md lists them
	var code := 0
	var reason := ""
	var retry_after_ms := 0
	## where to go instead, if anywhere
	var other_edge := ""
	## with the code BadToken: the code that says what is wrong with the token
	var cause := 0

	## Reads a message; [code]null[/code] if the bytes are none.
	static func decode(bytes: PackedByteArray) -> _RefusedMessage:
		var reader := MarchlandReader.new(bytes)
		var read := _RefusedMessage.new()
		read.merge_from(reader)
		return null if reader.failed else read

	## The message as bytes.
	func encode() -> PackedByteArray:
		var writer := MarchlandWriter.new()
		if code != 0:
			writer.write_uint64(8)
			writer.write_uint32(code)
		if not reason.is_empty():
			writer.write_uint64(18)
			writer.write_string(reason)
		if retry_after_ms != 0:
			writer.write_uint64(24)
			writer.write_uint32(retry_after_ms)
		if not other_edge.is_empty():
			writer.write_uint64(34)
			writer.write_string(other_edge)
		if cause != 0:
			writer.write_uint64(40)
			writer.write_uint32(cause)
		return writer.bytes

	## Takes over the fields that follow, as protobuf merges them.
	func merge_from(reader: MarchlandReader) -> void:
		while reader.position < reader.limit:
			var key := reader.read_key()
			if key == 8:
				code = reader.read_uint32()
			elif key == 18:
				reason = reader.read_string()
			elif key == 24:
				retry_after_ms = reader.read_uint32()
			elif key == 34:
				other_edge = reader.read_string()
			elif key == 40:
				cause = reader.read_uint32()
			else:
				reader.skip(key, key >> 3 <= 5)
