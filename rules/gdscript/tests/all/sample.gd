extends RefCounted

enum Mood { CALM, ANGRY = 5, ASLEEP }

const LOOT := {"wolf": [1, 2.5], &"bear": {teeth = Mood.ASLEEP}}


class Counter:
	var count := 1
	var at: Vector2:
		set(value):
			print("set ", value)
			at = value.limit_length(5)
	var marks: PackedInt32Array = [0]:
		set(value):
			print("marks ", value)

	static func title() -> String:
		return "counter"

	func bump(by := 1) -> int:
		count += by
		return count

	func late() -> Array:
		return [count + bump(), count, bump(), title()]

	func _to_string() -> String:
		return "%03d" % count


class Doubler:
	extends Counter

	static func title() -> String:
		return "doubler"

	func bump(by := 1) -> int:
		return super(2 * by)


func note(value: Variant) -> Variant:
	print("note ", value)
	return value


func describe(value: Variant) -> String:
	match value:
		1, "one":
			return "one"
		[var first, ..] when first > 0:
			return "from %s" % first
		{"teeth": var teeth}:
			return Mood.find_key(teeth)
		_:
			return "other"


func test() -> void:
	var damage := 7
	damage *= 1.5
	var floats: Array[float] = [7]
	prints(damage, floats[0] / 2, -damage / 3, -damage % 3, -2 ** 2, -damage ** 2, 2 ** 3 ** 2)
	prints(0.1 + 0.2, 1.0 / 3, 1e20, Vector2(0.1, 0.2).x, Vector2(1, 3) / 7, minf(1.0, NAN))
	prints(not 1 in [1], 1 | 2 == 3, 1 == 1.0, [1] == [1.0], [NAN] == [-NAN], not {}, 2 and 3)
	prints("añ😀".length(), "straße".to_upper(), "maxHealth2".capitalize(), "a,,b".split(","))
	prints(LOOT, [1, 1.0, &"one", LOOT.wolf, LOOT.bear].map(describe))
	var add := func(by: int) -> int:
		damage += by
		return damage
	prints(add.call(1), add.bind(1.9).call(), damage)
	var counter: Counter = Doubler.new()
	counter.at.y += 9
	prints(counter.late(), counter, counter.at, counter is Doubler, Counter.new() as Doubler)
	floats[note(0)] += note(5)
	note(floats).append(note(2))
	var order := {"z": 1, 5: 2, 5.0: 3}
	order.erase("z")
	for item in floats:
		if item < 4:
			floats.append(item + 1)
		order.z = item
	for step: float in range(6, 0, -2):
		if step == 4:
			continue
		order[step] = step / 4
	prints(floats, order)
	var copy := counter.marks as PackedInt32Array
	counter.marks[0] = 2
	prints(
		copy,
		note([1]) as Array[float],
		floats.reduce(func(sum, _it): return sum + floats.pop_back())
	)
