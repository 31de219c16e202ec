@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandEdges
extends RefCounted
## The addresses of a world's edges, and what went wrong at each of them.

const LOOPBACK: Array[String] = ["127.0.0.1", "localhost", "[::1]"]

## The game's addresses. They are tried before those that the world advertises.
var given := PackedStringArray()

var _told := PackedStringArray()
var _causes: Dictionary[String, String] = {}
# Addresses at which another attempt would fail in the same way.
var _hopeless := PackedStringArray()
var _probes: Dictionary[String, MarchlandProbe] = {}


## Records the addresses that the edge at [param edge] advertised.
func learn(addresses: Array[String], edge: String) -> void:
	_told.clear()
	for address in addresses:
		_told.append(from_here(address, edge))


## The edge to try after [param before], or a random one if that is unknown. Advertised edges are
## included once the failed [param attempts] cover all given ones. Empty if none is left.
func next(before: String, attempts: int) -> String:
	var known := _usable(given)
	if attempts >= known.size():
		known = _usable(given + _told)
	if known.is_empty():
		return ""
	var at := known.find(before)
	return known[(at + 1 if at >= 0 else randi()) % known.size()]


## Whether an attempt is known to fail at every address.
func is_hopeless() -> bool:
	return not _hopeless.is_empty() and _usable(given + _told).is_empty()


## Records why an attempt failed.
func note(address: String, cause: String, is_permanent := false) -> void:
	_causes[address] = cause.trim_suffix(".")
	if is_permanent and address not in _hopeless:
		_hopeless.append(address)
		if not is_hopeless():
			push_warning("MarchlandClient skips the edge %s" % _describe(address))


## Starts to find out why no connection to [param address] opens.
func probe(address: String, tls_options: TLSOptions) -> void:
	if address not in _causes:
		note(address, "no connection could be opened")
	if address not in _probes and not OS.has_feature("web"):
		_probes[address] = MarchlandProbe.new(address, tls_options)


func poll(passed_ms: float) -> void:
	for address: String in _probes.keys():
		var running := _probes[address]
		running.poll(passed_ms)
		if running.is_done:
			_probes.erase(address)
			if not running.cause.is_empty():
				note(address, running.cause, running.is_permanent)


## One sentence for each address that failed.
func failures() -> String:
	return " ".join(PackedStringArray(_causes.keys().map(_describe)))


func forget_failures() -> void:
	_causes.clear()
	_hopeless.clear()
	_probes.clear()


## Resolves an address that the edge at [param edge] advertised: loopback means that edge's host.
static func from_here(address: String, edge: String) -> String:
	var parts := _parts(address)
	if parts == null or parts.get_string(2) not in LOOPBACK:
		return address
	var here := _parts(edge)
	if here == null:
		return address
	return parts.get_string(1) + here.get_string(2) + parts.get_string(3)


func _describe(address: String) -> String:
	return '"%s": %s.' % [address.c_escape(), _causes[address]]


func _usable(addresses: PackedStringArray) -> PackedStringArray:
	var usable := PackedStringArray()
	for address in addresses:
		if address not in usable and address not in _hopeless:
			usable.append(address)
	return usable


## Scheme, host, and the rest.
static func _parts(address: String) -> RegExMatch:
	return RegEx.create_from_string("^(wss?://)(\\[[^\\]]*\\]|[^:/]+)(.*)$").search(address)
