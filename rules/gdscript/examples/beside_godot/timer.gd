extends SceneTree
## Times functions of workloads.gd as main.rs does, and writes times.json.
## The arguments are the nanoseconds for each function, and then their names.

const BATCH_DIVISOR := 2.0


func _initialize() -> void:
	var workloads: GDScript = load("workloads.gd")
	var arguments := OS.get_cmdline_user_args()
	var times := []
	for name in arguments.slice(1):
		var result := str(workloads.call(name))
		var start := _cpu_time_ns()
		var runs := 0
		while _cpu_time_ns() - start < int(arguments[0]):
			for _run in 1 + int(runs / BATCH_DIVISOR):
				workloads.call(name)
				runs += 1
		times.append([result, float(_cpu_time_ns() - start) / runs])
	FileAccess.open("times.json", FileAccess.WRITE).store_string(JSON.stringify(times))
	quit()


func _cpu_time_ns() -> int:
	var statistics := FileAccess.open("/proc/thread-self/schedstat", FileAccess.READ)
	return int(statistics.get_line().get_slice(" ", 0))
