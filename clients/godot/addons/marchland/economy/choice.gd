@warning_ignore_start("inferred_declaration", "return_value_discarded")
@warning_ignore_start("shadowed_global_identifier")
class_name MarchlandChoice
extends OptionButton
## A list of lots that keeps its selection while they change.
##
## If the selected lot is gone, none is selected, so a second click cannot give away something else.


func _init() -> void:
	size_flags_horizontal = SIZE_EXPAND_FILL
	fit_to_longest_item = false
	clip_text = true


## [code]null[/code] if none is selected.
func lot() -> Object:
	return get_selected_metadata()


## [param text_of] is [code]func(lot: Object) -> String[/code].
func offer(lots: Array, text_of: Callable) -> void:
	var key := MarchlandGoods.key_of(lot()) if lot() else ""
	clear()
	add_item("Choose…")
	for each: Object in lots:
		add_item(str(text_of.call(each)))
		set_item_metadata(-1, each)
		if MarchlandGoods.key_of(each) == key:
			select(item_count - 1)
