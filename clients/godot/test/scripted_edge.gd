class_name ScriptedEdge
extends Node
## An edge that does what a test says, to see what the client does about it.

## What came over the newest connection.
var received: Array[MarchlandMessages.ClientMessage] = []
## How many connections were made.
var connections := 0
## What is done with each message; by default those that sign in or resume are welcomed.
var answer := welcome

var address := ""
## What it says of the world's edges.
var told_edges: Array[String] = []

var _server := TCPServer.new()
var _socket: WebSocketPeer


func _init(port := 0) -> void:
	process_mode = Node.PROCESS_MODE_ALWAYS
	_server.listen(port, "127.0.0.1")
	address = "ws://127.0.0.1:%d" % _server.get_local_port()


func _process(_delta: float) -> void:
	if _server.is_connection_available():
		_socket = WebSocketPeer.new()
		_socket.supported_protocols = PackedStringArray(["marchland.v1"])
		_socket.accept_stream(_server.take_connection())
		connections += 1
		received.clear()
	if _socket == null:
		return
	_socket.poll()
	while _socket.get_available_packet_count() > 0:
		var message := MarchlandMessages.ClientMessage.decode(_socket.get_packet())
		received.append(message)
		answer.call(message)


## Takes no connections any more.
func stop() -> void:
	_server.stop()


func welcome(message: MarchlandMessages.ClientMessage) -> void:
	if message.hello == null:
		return
	var told := MarchlandMessages.ServerMessage.new()
	told.welcome = MarchlandMessages.WelcomeMessage.new()
	told.welcome.character_id = 7
	told.welcome.session_epoch = 1
	told.welcome.next_seq = 1
	told.welcome.max_speed = 5.0
	told.welcome.world = "scripted"
	told.welcome.edges = told_edges
	if message.hello.sign_in != null:
		told.welcome.attach_number = 1
		told.welcome.resume_secret = "0123456789abcdef0123456789abcdef".to_utf8_buffer()
	else:
		told.welcome.attach_number = message.hello.resume.attach_number
	send(told)
	send_frame(0)


## A frame in which nothing moves. [param change] may add to it.
func send_frame(applied_seq: int, change := Callable()) -> void:
	var told := MarchlandMessages.ServerMessage.new()
	told.frame = MarchlandMessages.FrameMessage.new()
	told.frame.region = 1
	told.frame.tick = 1
	told.frame.server_ms = int(Time.get_unix_time_from_system() * 1000.0)
	told.frame.applied_seq = applied_seq
	told.frame.self_value = MarchlandMessages.SelfStateMessage.new()
	told.frame.self_value.x = 10.0
	told.frame.self_value.z = 20.0
	if change.is_valid():
		change.call(told.frame)
	send(told)


func refuse(code: int, reason: String, cause := 0) -> void:
	var told := MarchlandMessages.ServerMessage.new()
	told.refused = MarchlandMessages.RefusedMessage.new()
	told.refused.code = code
	told.refused.reason = reason
	told.refused.cause = cause
	send(told)


func report_queue(ahead: int) -> void:
	var told := MarchlandMessages.ServerMessage.new()
	told.waiting = MarchlandMessages.WaitingMessage.new()
	told.waiting.ahead = ahead
	told.waiting.wait_ms = ahead * 500
	send(told)


func send(message: MarchlandMessages.ServerMessage) -> void:
	_socket.send(message.encode())


func send_bytes(bytes: PackedByteArray) -> void:
	_socket.send(bytes)


func close(code: int) -> void:
	_socket.close(code)


## Numbers of all inputs that came over the newest connection.
func input_numbers() -> Array[int]:
	var numbers: Array[int] = []
	for message in received:
		if message.commands != null:
			for input in message.commands.inputs:
				numbers.append(input.seq)
	return numbers
