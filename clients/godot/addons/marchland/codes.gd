# Generated from proto/src/codes.rs: change that instead of this file.
# `cargo run -p marchland-codegen` rewrites it.
# gdlint: disable=max-line-length
@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandCode
extends RefCounted
## Why the server refused something. [method meaning] says it in English.

## Success.
const OK := 0
## The message is not allowed in this connection state.
const WRONG_STATE := 1
## The message could not be decoded.
const MALFORMED := 2
## A message or field exceeds its size limit.
const TOO_LARGE := 3
## A rate or queue limit was exceeded.
const TOO_MANY := 4
## The server does not support this protocol version.
const VERSION := 5
## The sign-in token is not valid for this world, or has expired.
const BAD_TOKEN := 6
## The name is empty, too long, or contains invalid characters.
const BAD_NAME := 7
## The name belongs to another account.
const NAME_TAKEN := 8
## A newer sign-in or resume took over the session.
const SUPERSEDED := 9
## The resume secret or session is unknown.
const BAD_RESUME := 10
## The server is full.
const FULL := 11
## The server is shutting down.
const GOING_AWAY := 12
## The client sent nothing for too long.
const IDLE_TIMEOUT := 13
## An input skipped a sequence number.
const SEQUENCE_GAP := 14
## The game does not define this action.
const UNKNOWN_ACTION := 15
## The game rejected the action; the reply body has the reason.
const REFUSED := 16
## The handler failed and the command had no effect.
const INTERNAL := 17
## The cluster is temporarily unavailable.
const UNAVAILABLE := 18
## The region has not admitted the character yet.
const NOT_ADMITTED := 19
## This node is not the leader of the raft group.
const NOT_LEADER := 20
## A message between raft groups is out of sequence.
const GAP := 21
## The peer's certificate does not permit this request.
const FORBIDDEN := 22
## The client ended the session.
const GOODBYE := 23
## The world has not been bootstrapped yet.
const UNBORN := 24
## The character has moved to another region.
const MOVED := 25
## The account has reached its character limit.
const TOO_MANY_CHARACTERS := 26
## The sign-in token has expired.
const TOKEN_EXPIRED := 27
## The sign-in token is not valid yet.
const TOKEN_NOT_YET_VALID := 28
## The sign-in token is for another game or world.
const TOKEN_AUDIENCE := 29
## This world does not trust the token's issuer.
const TOKEN_ISSUER := 30
## The token's signing key is not currently published by its issuer.
const TOKEN_KEY := 31
## The token was altered or not signed with the key it names.
const TOKEN_SIGNATURE := 32
## The account is banned; the reason says why and until when.
const BANNED := 33
## A game master or a character change ended the session.
const KICKED := 34
## The account has no such character, or has deleted it.
const NO_CHARACTER := 35

const _MEANINGS: Dictionary[int, String] = {
	OK: "Success.",
	WRONG_STATE: "The message is not allowed in this connection state.",
	MALFORMED: "The message could not be decoded.",
	TOO_LARGE: "A message or field exceeds its size limit.",
	TOO_MANY: "A rate or queue limit was exceeded.",
	VERSION: "The server does not support this protocol version.",
	BAD_TOKEN: "The sign-in token is not valid for this world, or has expired.",
	BAD_NAME: "The name is empty, too long, or contains invalid characters.",
	NAME_TAKEN: "The name belongs to another account.",
	SUPERSEDED: "A newer sign-in or resume took over the session.",
	BAD_RESUME: "The resume secret or session is unknown.",
	FULL: "The server is full.",
	GOING_AWAY: "The server is shutting down.",
	IDLE_TIMEOUT: "The client sent nothing for too long.",
	SEQUENCE_GAP: "An input skipped a sequence number.",
	UNKNOWN_ACTION: "The game does not define this action.",
	REFUSED: "The game rejected the action; the reply body has the reason.",
	INTERNAL: "The handler failed and the command had no effect.",
	UNAVAILABLE: "The cluster is temporarily unavailable.",
	NOT_ADMITTED: "The region has not admitted the character yet.",
	NOT_LEADER: "This node is not the leader of the raft group.",
	GAP: "A message between raft groups is out of sequence.",
	FORBIDDEN: "The peer's certificate does not permit this request.",
	GOODBYE: "The client ended the session.",
	UNBORN: "The world has not been bootstrapped yet.",
	MOVED: "The character has moved to another region.",
	TOO_MANY_CHARACTERS: "The account has reached its character limit.",
	TOKEN_EXPIRED: "The sign-in token has expired.",
	TOKEN_NOT_YET_VALID: "The sign-in token is not valid yet.",
	TOKEN_AUDIENCE: "The sign-in token is for another game or world.",
	TOKEN_ISSUER: "This world does not trust the token's issuer.",
	TOKEN_KEY: "The token's signing key is not currently published by its issuer.",
	TOKEN_SIGNATURE: "The token was altered or not signed with the key it names.",
	BANNED: "The account is banned; the reason says why and until when.",
	KICKED: "A game master or a character change ended the session.",
	NO_CHARACTER: "The account has no such character, or has deleted it.",
}


## What a code means, in a sentence for logs and for developers.
static func meaning(code: int) -> String:
	return _MEANINGS.get(code, "The server refused with code %d." % code)
