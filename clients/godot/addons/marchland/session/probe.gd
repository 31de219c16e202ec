@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandProbe
extends RefCounted
## Finds out why a connection to an edge failed, which [WebSocketPeer] does not report.
##
## It repeats the WebSocket handshake as an HTTP request, with and without TLS. These requests carry
## no token, so some can skip the verification of the certificate. Browsers do not allow any of it.

signal polled

const ATTEMPT_MAX_MS := 3000.0
## The results of an attempt that got no HTTP status.
const UNKNOWN_HOST := -1
const NOT_LISTENING := -2
const TLS_FAILED := -3
const NO_ANSWER := -4
const HEADERS: Array[String] = [
	"Connection: Upgrade",
	"Upgrade: websocket",
	"Sec-WebSocket-Version: 13",
	"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==",
	"Sec-WebSocket-Protocol: " + MarchlandConnection.SUBPROTOCOL,
]
## A server or proxy that is busy or restarting may answer with these, or with 500 and above.
const TEMPORARY_STATUSES: Array[int] = [408, 425, 429]

var is_done := false
## What is wrong. Empty if the edge accepted the handshake this time.
var cause := ""
## Whether further attempts would fail in the same way.
var is_permanent := false

var _address: MarchlandAddress
var _time_ms := 0.0


func _init(address: String, tls_options: TLSOptions) -> void:
	_address = MarchlandAddress.new(address)
	_run.call(tls_options if tls_options != null else TLSOptions.client())


func poll(passed_ms: float) -> void:
	_time_ms += passed_ms
	polled.emit()


func _run(tls_options: TLSOptions) -> void:
	var result := await _attempt(tls_options if _address.is_tls else null)
	if result == UNKNOWN_HOST:
		_fail("the host name is unknown")
	elif result == NOT_LISTENING:
		cause = "nothing listens there"
	elif result != HTTPClient.RESPONSE_SWITCHING_PROTOCOLS:
		cause = "the server does not complete the handshake"
		if _address.is_tls and result < 0:
			await _examine_tls(result, tls_options)
		elif await _needs_tls(result):
			_fail("this port uses TLS, so write wss:// instead of ws://")
		elif result >= 500 or result in TEMPORARY_STATUSES:
			cause = "the server answers with HTTP status %d" % result
		elif result > 0:
			_fail("this is an HTTP port (status %d), not the WebSocket port of an edge" % result)
	is_done = true


## Some proxies answer a plain request to a TLS port with status 400.
func _needs_tls(result: int) -> bool:
	if _address.is_tls or (result > 0 and result != HTTPClient.RESPONSE_BAD_REQUEST):
		return false
	return await _attempt(TLSOptions.client_unsafe()) > 0


func _examine_tls(result: int, tls_options: TLSOptions) -> void:
	if await _attempt(TLSOptions.client_unsafe()) < 0:
		var plain := await _attempt(null)
		if plain > 0 and plain != HTTPClient.RESPONSE_BAD_REQUEST:
			_fail("this port does not use TLS, so write ws:// instead of wss://")
		return
	# The second attempt rules out a server that was still starting during the first.
	if result != TLS_FAILED or await _attempt(tls_options) != TLS_FAILED:
		return
	var authority := tls_options.get_trusted_ca_chain()
	var expected := tls_options.get_common_name_override()
	expected = expected if expected else _address.host
	if authority == null:
		_fail(
			(
				"its TLS certificate is not trusted: it has expired, is not for %s, " % expected
				+ "or comes from a private authority that is missing from tls_options"
			)
		)
	elif await _attempt(TLSOptions.client_unsafe(authority)) > 0:
		_fail("its TLS certificate is for another name than %s" % expected)
	else:
		_fail(
			(
				"its TLS certificate is not trusted: "
				+ "it has expired, or does not come from the authority in tls_options"
			)
		)


func _fail(permanent_cause: String) -> void:
	cause = permanent_cause
	is_permanent = true


## Returns the HTTP status of a handshake, or one of the negative constants.
func _attempt(tls_options: TLSOptions) -> int:
	var http := HTTPClient.new()
	var deadline_ms := _time_ms + ATTEMPT_MAX_MS
	http.connect_to_host(_address.host, _address.port, tls_options)
	while not http.has_response() and _time_ms < deadline_ms:
		match http.get_status():
			HTTPClient.STATUS_CANT_RESOLVE:
				return UNKNOWN_HOST
			HTTPClient.STATUS_CANT_CONNECT:
				return NOT_LISTENING
			HTTPClient.STATUS_TLS_HANDSHAKE_ERROR:
				return TLS_FAILED
			HTTPClient.STATUS_CONNECTION_ERROR, HTTPClient.STATUS_DISCONNECTED:
				return NO_ANSWER
			HTTPClient.STATUS_CONNECTED:
				http.request(HTTPClient.METHOD_GET, _address.path, HEADERS)
		await polled
		http.poll()
	return http.get_response_code() if http.has_response() else NO_ANSWER
