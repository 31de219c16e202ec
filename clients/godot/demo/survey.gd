class_name DemoSurvey
extends RefCounted
## The answers of all nodes to one request for [code]/play/regions.json[/code].

## Allows for clocks that run at slightly different speeds.
const DRIFT_MS := 250


class Region:
	var id := 0
	## In metres.
	var area := Rect2()
	## The number of the node that owns it, or 0.
	var server := 0

	func caption() -> String:
		return "Region %d · %s" % [id, "server %d" % server if server > 0 else "no owner"]


var asked_ms := Time.get_ticks_msec()
var answered_ms := asked_ms
## For each node that answered.
var uptimes_ms: Dictionary[int, int] = {}
var regions: Dictionary[int, Region] = {}
## How many nodes have answered or timed out.
var results := 0

var _longest_uptime_ms := -1
# Any of the nodes behind one address may answer, so the silence of the others means nothing.
var _has_shared_address := false


## Takes one node's answer, which is empty if the node was silent.
func take(page: Dictionary) -> void:
	answered_ms = Time.get_ticks_msec()
	if "uptime_ms" in page:
		var node: int = page["node"]
		var uptime_ms: int = page["uptime_ms"]
		var listed: Array = page["regions"]
		uptimes_ms[node] = uptime_ms
		var addresses: Array[String] = []
		for member: Dictionary in page.get("members", []):
			_has_shared_address = _has_shared_address or str(member["http"]) in addresses
			addresses.append(str(member["http"]))
		# A node that has just started knows least.
		if uptime_ms > _longest_uptime_ms and not listed.is_empty():
			_longest_uptime_ms = uptime_ms
			regions.clear()
			for fields: Dictionary in listed:
				_add_region(fields)
	results += 1


func owner_of(region: int) -> int:
	return regions[region].server if region in regions else 0


## The nodes that answered an earlier survey, and now are silent or have restarted.
func failed_since(before: DemoSurvey) -> Array[int]:
	var failed: Array[int] = []
	var passed_ms := asked_ms - before.answered_ms - DRIFT_MS
	# Frames are arriving, so some node runs. If none answers, the fault is on this side.
	if not uptimes_ms.is_empty() and not _has_shared_address:
		for node in before.uptimes_ms:
			if node not in uptimes_ms or uptimes_ms[node] < before.uptimes_ms[node] + passed_ms:
				failed.append(node)
	failed.sort()
	return failed


func _add_region(fields: Dictionary) -> void:
	var region := Region.new()
	region.id = fields["region"]
	region.server = 0 if fields["owner"] == null else fields["owner"]
	region.area.position.x = fields["min_x"]
	region.area.position.y = fields["min_z"]
	region.area.end.x = fields["max_x"]
	region.area.end.y = fields["max_z"]
	regions[region.id] = region
