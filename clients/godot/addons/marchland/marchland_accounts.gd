# gdlint: disable=max-public-methods
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandAccounts
extends Node
## A player's account and characters. It must be in the tree, and refreshes tokens by itself.
##
## [codeblock]
## var answer := await accounts.sign_in("ada", password)
## if answer.is_ok():
##     client.edges = accounts.edges
##     await client.enter(accounts.token, "Ada")
## [/codeblock]

## There is a new refresh token, or an empty one because the login has ended. Store it for
## [method resume]. Each works only once, so two running games must not share one.
signal refresh_token_changed(refresh_token: String)
## An automatic refresh has ended, successfully or not.
signal refresh_ended

## Longer than an edge waits for the world.
const TIMEOUT_S := 20.0
const DEVICE_FILE := "user://marchland_device"

## Addresses of a world's edges. Assign those of another world to use the characters there.
@export var edges := PackedStringArray()
## Names this device in the list of logins.
@export var label := OS.get_name()

## For edges whose TLS certificate comes from a private authority.
var tls_options: TLSOptions
## Returns a token of your own site, in place of a built-in account. It may await.
var token_source: Callable
## Empty for a guest.
var username := ""
## The character that the launcher has chosen. See [method sign_in_from_launcher].
var launched_character := ""

var _token := ""
var _refresh_token := ""
var _refresh_at_s := 0.0
var _is_refreshing := false
var _edge := 0


func sign_up(with_name: String, password: String) -> MarchlandAnswer:
	return await _begin("sign-up", {"username": with_name, "password": password, "label": label})


func sign_in(with_name: String, password: String) -> MarchlandAnswer:
	return await _begin("sign-in", {"username": with_name, "password": password, "label": label})


## Signs in to this device's guest account. Its secret is made once, and kept in the user's data.
func guest() -> MarchlandAnswer:
	if not FileAccess.file_exists(DEVICE_FILE):
		var file := FileAccess.open(DEVICE_FILE, FileAccess.WRITE)
		if file == null:
			return MarchlandAnswer.failed("refused", "This device cannot store a guest account.")
		file.store_string(Crypto.new().generate_random_bytes(32).hex_encode())
		file.close()
	var device := FileAccess.get_file_as_string(DEVICE_FILE)
	return await _begin("guest", {"device": device, "label": label})


## Continues a login with its newest refresh token, or begins one with a ticket.
func resume(refresh_token: String) -> MarchlandAnswer:
	return await _begin("refresh", {"refresh_token": refresh_token})


## Whether a launcher has started the game, and its ticket is still unused.
static func is_launched() -> bool:
	return OS.has_environment("MARCHLAND_TICKET")


## Uses the launcher's ticket, and sets [member edges] and [member launched_character].
func sign_in_from_launcher() -> MarchlandAnswer:
	var ticket := OS.get_environment("MARCHLAND_TICKET")
	OS.unset_environment("MARCHLAND_TICKET")
	edges = OS.get_environment("MARCHLAND_EDGES").split(" ", false)
	launched_character = OS.get_environment("MARCHLAND_CHARACTER")
	return await resume(ticket)


## Sets the password with a code from an operator, and signs in.
func reset(with_name: String, code: String, new_password: String) -> MarchlandAnswer:
	var body := {"username": with_name, "code": code, "new_password": new_password}
	return await _begin("reset", body)


## Gives a guest a username and a password.
func upgrade(with_name: String, password: String) -> MarchlandAnswer:
	var body := {"username": with_name, "password": password}
	var answer := await _call(HTTPClient.METHOD_POST, "upgrade", body)
	username = answer.data.get("username", username)
	return answer


## Also ends all other logins.
func change_password(password: String, new_password: String) -> MarchlandAnswer:
	var body := {"password": password, "new_password": new_password}
	return await _call(HTTPClient.METHOD_POST, "password", body)


func sign_out() -> MarchlandAnswer:
	var answer := await _call(HTTPClient.METHOD_POST, "sign-out")
	_keep({})
	return answer


func list_logins() -> MarchlandAnswer:
	return await _call(HTTPClient.METHOD_GET, "logins")


func revoke(login_id: String) -> MarchlandAnswer:
	return await _call(HTTPClient.METHOD_DELETE, "logins/" + login_id.uri_encode())


## Makes a ticket with which another program can [method resume] once, within a minute.
func create_ticket() -> MarchlandAnswer:
	return await _call(HTTPClient.METHOD_POST, "tickets")


func list_worlds() -> MarchlandAnswer:
	return await _send(HTTPClient.METHOD_GET, "worlds", {}, "")


func list_characters() -> MarchlandAnswer:
	return await _call(HTTPClient.METHOD_GET, "characters")


func get_character(id: int) -> MarchlandAnswer:
	return await _call(HTTPClient.METHOD_GET, "characters/%d" % id)


## The game defines the [param options], such as a class.
func create_character(with_name: String, options := {}) -> MarchlandAnswer:
	var body := {"name": with_name, "options": options}
	return await _call(HTTPClient.METHOD_POST, "characters", body)


func rename_character(id: int, with_name: String) -> MarchlandAnswer:
	return await _call(HTTPClient.METHOD_PATCH, "characters/%d" % id, {"name": with_name})


func delete_character(id: int) -> MarchlandAnswer:
	return await _call(HTTPClient.METHOD_DELETE, "characters/%d" % id)


func undelete_character(id: int) -> MarchlandAnswer:
	return await _call(HTTPClient.METHOD_POST, "characters/%d/undelete" % id)


## A valid access token, or an empty one. Pass this method to [method MarchlandClient.enter].
func token() -> String:
	if token_source.is_valid():
		return await token_source.call()
	if _is_refreshing:
		# A refresh token that is used twice revokes the login.
		await refresh_ended
	elif is_signed_in() and Time.get_unix_time_from_system() >= _refresh_at_s:
		_is_refreshing = true
		# After any other failure, the old token may outlast the outage.
		if (await resume(_refresh_token)).code == "bad_token":
			_keep({})
		_is_refreshing = false
		refresh_ended.emit()
	return _token


func is_signed_in() -> bool:
	return not _token.is_empty()


func _begin(path: String, body: Dictionary) -> MarchlandAnswer:
	var answer := await _send(HTTPClient.METHOD_POST, path, body, "")
	if answer.is_ok():
		_keep(answer.data)
	return answer


func _keep(tokens: Dictionary) -> void:
	_token = tokens.get("token", "")
	_refresh_token = tokens.get("refresh_token", "")
	_refresh_at_s = Time.get_unix_time_from_system() + tokens.get("expires_in", 0) / 2.0
	username = tokens["username"] if tokens.get("username") != null else ""
	refresh_token_changed.emit(_refresh_token)


func _call(method: HTTPClient.Method, path: String, body := {}) -> MarchlandAnswer:
	var bearer := await token()
	if bearer.is_empty():
		return MarchlandAnswer.failed("bad_token", "You are not signed in.")
	var answer := await _send(method, path, body, bearer)
	if answer.code == "bad_token":
		_keep({})
	return answer


func _send(
	method: HTTPClient.Method, path: String, body: Dictionary, bearer: String
) -> MarchlandAnswer:
	if not is_inside_tree():
		return MarchlandAnswer.failed("unavailable", "MarchlandAccounts must be in the tree.")
	var problem := "MarchlandAccounts has no edges."
	var headers := PackedStringArray(["Authorization: Bearer " + bearer] if bearer else [])
	for attempt in edges.size():
		var edge := edges[_edge % edges.size()]
		var address := MarchlandAddress.new(edge)
		if address.mistake:
			return MarchlandAnswer.failed("unavailable", "%s: %s" % [edge, address.mistake])
		var url := ("https://" if address.is_tls else "http://") + edge.get_slice("://", 1)
		var request := HTTPRequest.new()
		request.timeout = TIMEOUT_S
		request.process_mode = Node.PROCESS_MODE_ALWAYS
		if tls_options != null:
			request.set_tls_options(tls_options)
		add_child(request)
		var response: Array = [HTTPRequest.RESULT_CANT_CONNECT, 0, [], PackedByteArray()]
		var text := JSON.stringify(body) if body else ""
		if request.request(url.path_join("auth/v1/" + path), headers, method, text) == OK:
			response = await request.request_completed
		request.queue_free()
		var bytes: PackedByteArray = response[3]
		var parser := JSON.new()
		if parser.parse(bytes.get_string_from_utf8()) == OK and parser.data is Dictionary:
			var json: Dictionary = parser.data
			if response[1] == 200 or "code" in json:
				return MarchlandAnswer.new(json)
		problem = "No edge answers at %s." % edge
		_edge += 1
		# An edge that was reached may have carried the request out.
		if response[0] not in [HTTPRequest.RESULT_CANT_CONNECT, HTTPRequest.RESULT_CANT_RESOLVE]:
			break
	return MarchlandAnswer.failed("unavailable", problem)
