class_name DemoSprites
extends RefCounted
## Finds frames in the sprite sheet, which [code]clients/art[/code] builds.

const SHEET := preload("sprites.png")
## A sprite's position is this far above its lower edge, in pixels.
const FEET := 3.0


## Where a frame is in the sheet. The last frame stands for any higher number.
static func region(sprite: String, frame: int) -> Rect2:
	var place: Array[int] = []
	place.assign(DemoAtlas.SPRITES[sprite])
	return Rect2(place[0] + mini(frame, place[4] - 1) * place[2], place[1], place[2], place[3])


## The name of a variant of a sprite, such as [code]deer2[/code]. Variants wrap around.
static func variant_of(family: String, variant: int) -> String:
	var count := 1
	while family + str(count) in DemoAtlas.SPRITES:
		count += 1
	return family + str(posmod(variant, count))


static func texture(sprite: String, frame: int) -> AtlasTexture:
	var part := AtlasTexture.new()
	part.atlas = SHEET
	part.region = region(sprite, frame)
	return part


## Draws a frame that stands on the origin of a node.
static func draw_standing(node: CanvasItem, sprite: String, frame: int) -> void:
	var source := region(sprite, frame)
	var corner := Vector2(-source.size.x / 2.0, FEET - source.size.y)
	node.draw_texture_rect_region(SHEET, Rect2(corner, source.size), source)
