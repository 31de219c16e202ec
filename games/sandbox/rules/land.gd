class_name Land
extends MarchlandRules
## The two layers of the world, and how they are generated as players explore it.

enum Soil { GRASS, SAND, WATER }
enum Cover { NONE, FLOOR, FIELD }
enum Matter { AIR, TREE, ROCK, WALL }

## In metres. Only explored land is stored, so it can be up to 64,000.
const SIDE := 4096
## Players start in a clearing at the centre.
const START := Vector2(SIDE, SIDE) / 2
const CLEARING := 14.0
## Heights are from -1 to 1.
const WATER_BELOW := -0.26
const SAND_BELOW := -0.17
const ROCK_ABOVE := 0.24


class Ground:
	extends Message
	var soil: Soil
	var cover: Cover


## What stands on the ground.
class Block:
	extends Message
	var matter: Matter
	## Only digging shows whether a rock has any.
	var gems: int


func plugin(app: App) -> void:
	app.open_ground(SIDE)
	app.layer("ground", Ground).generate(make_ground).blocks_mover("walker", is_deep)
	app.layer("blocks", Block).generate(make_blocks).blocks(is_solid).server_only("gems")


static func is_deep(ground: Ground) -> bool:
	return ground.soil == Soil.WATER and ground.cover != Cover.FLOOR


static func is_solid(block: Block) -> bool:
	return block.matter != Matter.AIR


func make_noise(number: int, frequency: float) -> FastNoiseLite:
	var noise := FastNoiseLite.new()
	noise.seed = number
	noise.frequency = frequency
	noise.fractal_octaves = 2
	return noise


## From 0 around the start to 1 outside the clearing.
func wildness(cell: Vector2i) -> float:
	return smoothstep(CLEARING / 2, CLEARING, START.distance_to(cell))


func make_ground(chunk: MarchlandChunk) -> void:
	var heights := make_noise(chunk.seed, 0.03)
	var ground := Ground.new()
	for y in range(chunk.cells.position.y, chunk.cells.end.y):
		for x in range(chunk.cells.position.x, chunk.cells.end.x):
			var cell := Vector2i(x, y)
			var height := heights.get_noise_2d(x, y) * wildness(cell)
			if height < SAND_BELOW:
				ground.soil = Soil.WATER if height < WATER_BELOW else Soil.SAND
				chunk.set_cell(cell, ground)


func make_blocks(chunk: MarchlandChunk) -> void:
	var heights := make_noise(chunk.seed, 0.03)
	var woods := make_noise(chunk.seed + 1, 0.05)
	var block := Block.new()
	for y in range(chunk.cells.position.y, chunk.cells.end.y):
		for x in range(chunk.cells.position.x, chunk.cells.end.x):
			var cell := Vector2i(x, y)
			var wild := wildness(cell)
			var height := heights.get_noise_2d(x, y) * wild
			var is_rock := height > ROCK_ABOVE
			if is_rock or (height > SAND_BELOW and randf() < wild * (0.01 + 0.6 * woods.get_noise_2d(x, y))):
				block.matter = Matter.ROCK if is_rock else Matter.TREE
				block.gems = int(is_rock and randf() < 0.05)
				chunk.set_cell(cell, block)
