class_name Item
extends Resource
## Something that players carry. Each file in items/ is one, and its name is the item's id.

enum Form { STACK, CURRENCY }

@export var name := ""
@export var icon: Texture2D
@export var form := Form.STACK
## How many a new character has.
@export var at_start := 0
