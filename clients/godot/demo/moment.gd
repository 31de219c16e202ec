class_name DemoMoment
extends RefCounted
## The session when a frame arrived. Two moments explain the pause between them.
##
## A node has failed if it answered before the pause, and afterwards is silent or has restarted. A
## handover, a border crossing and a slow client leave all nodes running.

## A longer pause is explained at once. A killed owner causes a shorter one, which the next survey
## explains.
const PAUSE_MS := 600

var at_ms := 0
var region := 0
var tick := 0
## The newest input that the server has acknowledged.
var applied_seq := 0
## Changes when the character is signed in again.
var session_epoch := 0
var reconnects := 0
## How many of the reconnects a stopping edge asked for.
var handovers := 0
var survey := DemoSurvey.new()


func follows_pause(before: DemoMoment) -> bool:
	return at_ms - before.at_ms >= PAUSE_MS or reconnects > before.reconnects


## The note for the player, or an empty text. [member survey] must have begun after the pause.
func explain(before: DemoMoment) -> String:
	var has_reconnected := reconnects > before.reconnects
	var failed := survey.failed_since(before.survey)
	var owner := before.survey.owner_of(before.region)
	var is_affected := has_reconnected or owner in failed or owner != survey.owner_of(before.region)
	# The survey does not list the region of an instance, so any node may have been its owner.
	is_affected = is_affected or before.region not in before.survey.regions
	var note := "Reconnected"
	if is_affected and not failed.is_empty() and handovers == before.handovers:
		note = "%s failed, back" % _names(failed)
	elif not has_reconnected:
		return ""
	note += " after %.1f s" % maxf(0.1, (at_ms - before.at_ms) / 1000.0)
	if session_epoch != before.session_epoch:
		return note + ", signed in again"
	var is_intact := (
		applied_seq >= before.applied_seq and (region != before.region or tick >= before.tick)
	)
	return note + (", nothing lost" if is_intact else "")


static func _names(nodes: Array[int]) -> String:
	if nodes.size() == 1:
		return "Server %d" % nodes[0]
	return "Servers %s and %d" % [", ".join(nodes.slice(0, -1).map(str)), nodes[-1]]
