// @ts-check
// Draws the world on a canvas, centred on the player: terrain, entities, region borders, names and speech.
//
// Flat terrain is drawn once for each chunk and cached. Props and entities are drawn from north to south.

import { SPRITES } from './atlas.js';
import { LevelPicture } from './level-picture.js';
import { captionOf, drawRegions } from './regions.js';
import { FEET_PX, drawStamp, poseOf } from './sprites.js';
import { CELL_PX, CHUNK_CELLS, HOUSE_MAX_CELLS, Terrain } from './terrain.js';

/**
 * @typedef {object} Shown - an entity
 * @property {number} x - in metres
 * @property {number} z
 * @property {number} [y] - its height in a 3D level
 * @property {boolean} [isAirborne] - set only for the player
 * @property {boolean} [isDimmed]
 * @property {number} facing - in radians
 * @property {boolean} [isWalking]
 * @property {number} [enteredAt]
 * @property {string} [sprite] - without one, the entity is a dot
 * @property {number} [frame] - of a sprite that is not a figure
 * @property {number} [size] - how many times larger than usual its sprite is
 * @property {string} [dot] - the colour that the game gives it
 * @property {number[]} [bars] - from 0 to 1
 * @property {string} [name] - one or more lines
 * @property {boolean} [own]
 * @property {boolean} [isOnTop] - whether it is drawn over the roof of its house. Figures next to it are drawn over it.
 *
 * @typedef {object} Scene
 * @property {number[]} centre - in metres
 * @property {Shown[]} entities
 * @property {readonly import('./index.js').Obstacle[]} [obstacles]
 * @property {import('./layer-view.js').LayerView} [layers]
 * @property {number[]} [target] - where the player is walking to
 * @property {import('./servers.js').Region[]} [regions]
 * @property {Map<string, { text: string, until: number }>} [says] - by name
 * @property {number} now
 */

export const KIND = Object.freeze({ character: 1, ore: 2, item: 3, animal: 4 });

const CHUNK_PX = CHUNK_CELLS * CELL_PX;
const CHUNKS_MAX = 256;
/** About this many sheet pixels fit in the shorter side of the window. */
const VIEW_PX = 272;
const FIGURE_FRAMES = 12;
/** In a level, a character's height is this many sheet pixels. */
const FIGURE_PX = 18;
/** Room for a large sprite with its name, and for an entity that is drawn behind its newest position. */
const MARGIN_M = 10;
/** A door's sprite can overlap that of a figure within this distance. */
const AT_DOOR_M = 2.5;
const DIMMED = 0.35;
/** A field of crops would otherwise be covered with text. */
const NAMED_THINGS_MAX = 32;
const NAME_PX = 13;
const LINE_PX = 15;
const BUBBLE_PX = 190;
const BUBBLE_LINES_MAX = 4;
const [INK, PAPER, GOLD] = ['#2b2433', '#fdf6e3', '#f7d154'];
const fontOf = (/** @type {number} */ size) => `600 ${size}px system-ui, sans-serif`;
const isFigure = (/** @type {Shown} */ { sprite }) => Boolean(sprite && SPRITES[sprite][4] === FIGURE_FRAMES);

export class Drawing {
  #canvas;
  #context;
  #sheet;
  /** @type {Terrain|undefined} */
  #terrain;
  /** @type {LevelPicture|undefined} */
  #picture;
  /** The height at which the player last stood. */
  #groundY = Infinity;
  /** @type {Map<string, { picture: HTMLCanvasElement, props: import('./terrain.js').Prop[] }>} */
  #chunks = new Map();
  /** How far the outermost tiles continue beyond the map. */
  #beyondPx = 0;
  #centre = [0, 0];
  /** Canvas pixels for each CSS pixel. */
  #ratio = 1;
  /** Canvas pixels for each sheet pixel: a whole number, so that the sprites stay sharp. */
  #scale = 1;
  #pixelsPerM = 1;
  zoom = 1;

  /**
   * @param {HTMLCanvasElement} canvas
   * @param {CanvasImageSource} sheet - loaded
   */
  constructor(canvas, sheet) {
    this.#canvas = canvas;
    this.#context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d', { alpha: false }));
    this.#sheet = sheet;
  }

  /**
   * @param {ConstructorParameters<typeof Terrain>[0]|undefined} ground - without one, only entities are drawn
   * @param {boolean} isInterior - whether its walls fill the rest of the window
   */
  show(ground, isInterior = false) {
    this.#beyondPx = isInterior ? Infinity : 0;
    this.#terrain = ground && new Terrain(ground);
    this.#pixelsPerM = this.#terrain?.pixelsPerM ?? this.#pixelsPerM;
    this.#chunks.clear();
    this.#picture = undefined;
  }

  /** @param {import('./level-file.js').Level|undefined} level - without one, only entities are drawn */
  showLevel(level) {
    this.show(undefined);
    this.#picture = level && new LevelPicture(level);
    if (level) this.#pixelsPerM = FIGURE_PX / level.height;
  }

  /** @type {(clientX: number, clientY: number) => number[]} a point of the window, in metres of the world */
  toWorld(clientX, clientY) {
    const [left, top] = this.#toScreen(0, 0);
    return [clientX * this.#ratio - left, clientY * this.#ratio - top].map((at) => at / this.#scale / this.#pixelsPerM);
  }

  /** How far east or west, and north or south, of the centre an entity can be and still appear, in metres. */
  get reach() {
    // A level's heights move entities across the picture.
    if (this.#picture) return [Infinity, Infinity];
    const perM = this.#scale * this.#pixelsPerM;
    return [this.#canvas.width, this.#canvas.height].map((pixels) => pixels / 2 / perM + MARGIN_M);
  }

  /** @type {(x: number, z: number) => number[]} */
  #toScreen = (x, z) => {
    const perM = this.#scale * this.#pixelsPerM;
    const [width, height] = [this.#canvas.width, this.#canvas.height];
    return [(x - this.#centre[0]) * perM + width / 2, (z - this.#centre[1]) * perM + height / 2].map(Math.round);
  };

  /** @param {Scene} scene */
  draw(scene) {
    const [canvas, context] = [this.#canvas, this.#context];
    this.#fit();
    this.#centre = scene.centre;
    context.resetTransform();
    context.fillStyle = INK;
    context.fillRect(0, 0, canvas.width, canvas.height);

    context.imageSmoothingEnabled = false;
    if (this.#picture) scene = this.#drawLevel(this.#picture, scene);
    this.#moveTo(0, 0, this.#scale);
    const props = this.#terrain ? this.#drawGround(this.#terrain) : [];
    if (scene.layers) this.#drawLayers(scene.layers);
    for (const obstacle of scene.obstacles ?? []) this.#drawObstacle(obstacle);
    if (scene.target) this.#ring(scene.target[0], scene.target[1], 3.5 + Math.sin(scene.now / 150), PAPER);
    const [x, y] = scene.centre.map((metres) => metres * this.#pixelsPerM);
    const doors = scene.entities.filter(({ isOnTop }) => isOnTop);
    /** @type {({ y: number, tier?: number } & (import('./terrain.js').Prop|{ entity: Shown }))[]} */
    const standing = [
      ...props.filter(({ room }) => !room || x < room[0] || y < room[1] || x > room[2] || y > room[3]),
      ...scene.entities.map((entity) => ({ y: entity.z * this.#pixelsPerM, tier: tierOf(entity, doors), entity })),
    ];
    for (const one of standing.sort((a, b) => (a.tier ?? 0) - (b.tier ?? 0) || a.y - b.y)) {
      if ('entity' in one) this.#drawEntity(one.entity, scene.now);
      else this.#drawProp(one);
    }
    if (scene.regions) this.#drawRegions(scene.regions);
    this.#drawNames(scene);
    for (const entity of scene.entities) this.#drawSpeech(entity, scene);
  }

  /** @type {(picture: LevelPicture, scene: Scene) => Scene} returns the scene as it appears in the level */
  #drawLevel(picture, scene) {
    const [{ level }, { width, height }, [left, top]] = [picture, this.#canvas, this.toWorld(0, 0)];
    const { y: feet = 0, isAirborne = false } = scene.entities.find(({ own }) => own) ?? {};
    if (!isAirborne) this.#groundY = feet;
    picture.follow(feet, isAirborne);
    picture.draw(this.#context, { left, top, scale: this.#scale * this.#pixelsPerM, width, height });
    // A sprite stands on its place, but a body in a side view is centred on it.
    const downM = level.height / 2 - (FEET_PX - 1) / this.#pixelsPerM;
    if (level.isSideView) return { ...scene, entities: scene.entities.map((it) => ({ ...it, z: it.z + downM })) };
    // Seen from above, a jump brings the player nearer.
    const size = 1 + 0.6 * Math.max(0, Math.min(1, (feet - this.#groundY) / level.height));
    const entities = scene.entities.map((it) =>
      (it.own ? { ...it, size } : { ...it, isDimmed: picture.isOnOtherStorey(it.x, it.y ?? 0, it.z) }));
    const obstacles = scene.obstacles?.map((it) => {
      const isDimmed = picture.isOnOtherStorey((it.min.x + it.max.x) / 2, it.bottom ?? 0, (it.min.y + it.max.y) / 2);
      return { ...it, isDimmed };
    });
    return { ...scene, entities, obstacles };
  }

  #fit() {
    const canvas = this.#canvas;
    this.#ratio = Math.min(window.devicePixelRatio || 1, 3);
    const [width, height] = [canvas.clientWidth, canvas.clientHeight].map((side) => Math.round(side * this.#ratio));
    if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height });
    const scale = Math.max(2 * this.#ratio, Math.min(width, height) / VIEW_PX) * this.zoom;
    this.#scale = Math.max(1, Math.round(scale));
  }

  /** @type {(x: number, z: number, scale: number) => void} puts the origin at a place in the world */
  #moveTo(x, z, scale) {
    const [left, top] = this.#toScreen(x, z);
    this.#context.setTransform(scale, 0, 0, scale, left, top);
  }

  /**
   * Returns the props that may be in view.
   * @param {Terrain} terrain
   */
  #drawGround(terrain) {
    const [from, to] = [this.toWorld(0, 0), this.toWorld(this.#canvas.clientWidth, this.#canvas.clientHeight)];
    // A house reaches beyond the chunk that it belongs to, and so does the crown of a tree.
    const [left, top] = [terrain.leftPx, terrain.topPx]
      .map((side, axis) => Math.max(side - this.#beyondPx, from[axis] * this.#pixelsPerM - HOUSE_MAX_CELLS * CELL_PX));
    const [right, bottom] = [terrain.rightPx, terrain.bottomPx]
      .map((side, axis) => Math.min(side + this.#beyondPx, to[axis] * this.#pixelsPerM + CELL_PX));
    const props = [];
    for (let row = Math.floor(top / CHUNK_PX); row * CHUNK_PX < bottom; row++) {
      for (let column = Math.floor(left / CHUNK_PX); column * CHUNK_PX < right; column++) {
        const chunk = this.#chunk(terrain, column, row);
        this.#context.drawImage(chunk.picture, column * CHUNK_PX, row * CHUNK_PX);
        props.push(...chunk.props);
      }
    }
    return props;
  }

  /**
   * @param {Terrain} terrain
   * @param {number} column
   * @param {number} row
   */
  #chunk(terrain, column, row) {
    const known = this.#chunks.get(`${column} ${row}`);
    if (known) return known;
    if (this.#chunks.size >= CHUNKS_MAX) this.#chunks.clear();
    const { flat, props } = terrain.chunk(column, row);
    const picture = document.createElement('canvas');
    picture.width = Math.ceil(Math.min(CHUNK_PX, terrain.rightPx + this.#beyondPx - column * CHUNK_PX));
    picture.height = Math.ceil(Math.min(CHUNK_PX, terrain.bottomPx + this.#beyondPx - row * CHUNK_PX));
    const context = /** @type {CanvasRenderingContext2D} */ (picture.getContext('2d'));
    context.translate(-column * CHUNK_PX, -row * CHUNK_PX);
    if (this.#beyondPx === 0) {
      // A map can begin in the middle of a chunk.
      context.rect(terrain.leftPx, terrain.topPx, terrain.rightPx - terrain.leftPx, terrain.bottomPx - terrain.topPx);
      context.clip();
    }
    for (const stamp of flat) drawStamp(context, this.#sheet, stamp);
    this.#chunks.set(`${column} ${row}`, { picture, props });
    return { picture, props };
  }

  /** @param {import('./layer-view.js').LayerView} layers */
  #drawLayers(layers) {
    const { clientWidth, clientHeight } = this.#canvas;
    const context = this.#context;
    context.save();
    if (this.#terrain) {
      // A chunk at the edge of the map also has cells beyond it.
      const { leftPx, topPx, rightPx, bottomPx } = this.#terrain;
      context.beginPath();
      context.rect(leftPx, topPx, rightPx - leftPx, bottomPx - topPx);
      context.clip();
    }
    this.#moveTo(0, 0, this.#scale * this.#pixelsPerM);
    layers.draw(context, this.toWorld(0, 0), this.toWorld(clientWidth, clientHeight));
    context.restore();
  }

  /** @param {import('./index.js').Obstacle & { isDimmed?: boolean }} obstacle */
  #drawObstacle({ min, max, isDimmed }) {
    const context = this.#context;
    context.globalAlpha = isDimmed ? DIMMED : 1;
    this.#moveTo(min.x, min.y, this.#scale * this.#pixelsPerM);
    Object.assign(context, { fillStyle: '#8a5a36', strokeStyle: INK, lineWidth: 1 / this.#pixelsPerM });
    context.fillRect(0, 0, max.x - min.x, max.y - min.y);
    context.strokeRect(0, 0, max.x - min.x, max.y - min.y);
    context.globalAlpha = 1;
  }

  /** @param {import('./terrain.js').Prop} prop */
  #drawProp({ stamps }) {
    this.#moveTo(0, 0, this.#scale);
    for (const stamp of stamps) drawStamp(this.#context, this.#sheet, stamp);
  }

  /** @type {(x: number, z: number, radius: number, colour: string) => void} */
  #ring(x, z, radius, colour) {
    const context = this.#context;
    this.#moveTo(x, z, this.#scale);
    context.strokeStyle = colour;
    context.lineWidth = 1;
    context.beginPath();
    context.ellipse(0, 0, radius, radius / 2, 0, 0, 2 * Math.PI);
    context.stroke();
  }

  /** @type {(entity: Shown, now: number) => void} */
  #drawEntity(entity, now) {
    const { x, z, facing, isWalking, enteredAt = -Infinity, sprite, frame = 0, size = 1, dot, bars = [], own } = entity;
    const context = this.#context;
    context.globalAlpha = Math.max(0, Math.min(entity.isDimmed ? DIMMED : 1, (now - enteredAt) / 200));
    if (sprite && (own || dot)) this.#ring(x, z, own ? 7 : 9, dot || PAPER);
    this.#moveTo(x, z, this.#scale * size);
    if (sprite) {
      const [, , width, height, frames] = SPRITES[sprite];
      const pose = frames === FIGURE_FRAMES ? poseOf(facing, isWalking ? now : undefined) : frame;
      drawStamp(context, this.#sheet, { sprite, frame: pose, x: -width / 2, y: FEET_PX - height });
    } else {
      this.#drawDot(dot || PAPER, facing);
    }
    bars.forEach((share, at) => {
      context.fillStyle = INK;
      context.fillRect(-7, 4 + 3 * at, 14, 3);
      context.fillStyle = '#e0524a';
      context.fillRect(-6, 5 + 3 * at, 12 * share, 1);
    });
    context.globalAlpha = 1;
  }

  /** @type {(colour: string, facing: number) => void} a ball of pixels, with an eye that shows where it faces */
  #drawDot(colour, facing) {
    const context = this.#context;
    for (const [inset, fill] of [INK, colour].entries()) {
      context.fillStyle = fill;
      for (const [across, down] of [[5, 3], [4, 4], [3, 5]]) {
        context.fillRect(inset - across, inset - down - 3, 2 * (across - inset), 2 * (down - inset));
      }
    }
    context.fillStyle = PAPER;
    context.fillRect(Math.round(2 * Math.cos(facing)) - 1, Math.round(2 * Math.sin(facing)) - 4, 2, 2);
  }

  /** @param {import('./servers.js').Region[]} regions */
  #drawRegions(regions) {
    const [context, { width, height }] = [this.#context, this.#canvas];
    context.resetTransform();
    for (const box of drawRegions(context, regions, this.#toScreen, { opacity: 0.06, line: 4 * this.#ratio })) {
      const [left, right] = [Math.max(box.left, 0), Math.min(box.right, width)];
      const [top, bottom] = [Math.max(box.top, 0), Math.min(box.bottom, height)];
      if (right - left < 150 * this.#ratio || bottom - top < 40 * this.#ratio) continue;
      context.setTransform(this.#ratio, 0, 0, this.#ratio, (left + right) / 2, top + 0.7 * (bottom - top));
      this.#write(captionOf(box.region), 0, box.colour, 16);
    }
  }

  /** @type {(text: string, y: number, colour: string, size: number) => void} */
  #write(text, y, colour, size) {
    const context = this.#context;
    context.font = fontOf(size);
    Object.assign(context, { textAlign: 'center', textBaseline: 'bottom', lineJoin: 'round', lineWidth: 3.5 });
    Object.assign(context, { strokeStyle: INK, fillStyle: colour });
    context.strokeText(text, 0, y);
    context.fillText(text, 0, y);
  }

  /** @param {Shown} entity */
  #topOf({ z, sprite, size = 1 }) {
    return z - (size * (sprite ? SPRITES[sprite][3] - FEET_PX : 9)) / this.#pixelsPerM;
  }

  /** @param {Shown} entity */
  #moveAbove(entity) {
    this.#moveTo(entity.x, this.#topOf(entity), this.#ratio);
  }

  /**
   * Where the names of two figures or of two other things would overlap, only the one nearest to the player is drawn.
   * @param {Scene} scene
   */
  #drawNames({ entities, centre }) {
    const distance = (/** @type {Shown} */ { x, z, own }) => (own ? -1 : Math.hypot(x - centre[0], z - centre[1]));
    const coversPlayer = (/** @type {Shown} */ entity) => entity.isOnTop && distance(entity) <= AT_DOOR_M;
    const named = entities.filter((it) => it.name && !coversPlayer(it)).sort((a, b) => distance(a) - distance(b));
    this.#drawNamesOf(named.filter((entity) => !isFigure(entity)).slice(0, NAMED_THINGS_MAX));
    this.#drawNamesOf(named.filter(isFigure));
  }

  /** @param {Shown[]} entities - nearest first */
  #drawNamesOf(entities) {
    /** @type {number[][]} */
    const taken = [];
    this.#context.font = fontOf(NAME_PX);
    for (const entity of entities) {
      const lines = String(entity.name).split('\n').reverse();
      const [x, y] = this.#toScreen(entity.x, this.#topOf(entity)).map((at) => at / this.#ratio);
      const half = Math.max(...lines.map((line) => this.#context.measureText(line).width)) / 2 + 4;
      const [left, top, right, bottom] = [x - half, y - lines.length * LINE_PX, x + half, y + 2];
      if (taken.some((box) => left < box[2] && top < box[3] && right > box[0] && bottom > box[1])) continue;
      taken.push([left, top, right, bottom]);
      this.#moveAbove(entity);
      const colour = entity.sprite?.startsWith('villager') ? GOLD : PAPER;
      this.#context.globalAlpha = entity.isDimmed ? DIMMED : 1;
      lines.forEach((line, up) => this.#write(line, -up * LINE_PX, colour, NAME_PX));
      this.#context.globalAlpha = 1;
    }
  }

  /** @type {(entity: Shown, scene: Scene) => void} */
  #drawSpeech(entity, { says, now }) {
    const label = entity.name?.split('\n') ?? [];
    const said = says?.get(label[0]);
    if (!said) return;
    const context = this.#context;
    this.#moveAbove(entity);
    context.font = '14px system-ui, sans-serif';
    const measure = (/** @type {string} */ text) => context.measureText(text).width;
    const lines = wrap(said.text, (text) => measure(text) <= BUBBLE_PX);
    const [width, height] = [Math.max(...lines.map(measure)) + 18, lines.length * 17 + 10];
    const bottom = -8 - label.length * LINE_PX;
    // The bubble of a visible speaker stays inside the window.
    const [x, room] = [this.#toScreen(entity.x, entity.z)[0] / this.#ratio, this.#canvas.clientWidth];
    const left = Math.min(Math.max(-width / 2, Math.min(-x, -14)), Math.max(room - x, 14) - width);
    context.globalAlpha = Math.max(0, Math.min(1, (said.until - now) / 300));
    Object.assign(context, { strokeStyle: INK, fillStyle: PAPER, lineWidth: 4 });
    Object.assign(context, { textAlign: 'left', textBaseline: 'top' });
    context.beginPath();
    context.roundRect(left, bottom - height, width, height, 5);
    context.moveTo(-5, bottom);
    context.lineTo(5, bottom);
    context.lineTo(0, bottom + 6);
    context.closePath();
    context.stroke();
    context.fill();
    context.fillStyle = INK;
    lines.forEach((line, at) => context.fillText(line, left + 9, bottom - height + 7 + at * 17));
    context.globalAlpha = 1;
  }
}

/** @type {(entity: Shown, doors: Shown[]) => number} a higher tier is drawn later, wherever it stands */
function tierOf(entity, doors) {
  if (entity.isOnTop) return 1;
  return isFigure(entity) && doors.some(({ x, z }) => Math.hypot(x - entity.x, z - entity.z) <= AT_DOOR_M) ? 2 : 0;
}

/**
 * Breaks text into a few lines, between words where possible.
 * @param {string} text
 * @param {(line: string) => boolean} fits
 */
function wrap(text, fits) {
  const lines = [''];
  for (const part of text.split(/(?<= )/).flatMap((word) => (fits(word) ? [word] : [...word]))) {
    if (fits((lines.at(-1) + part).trimEnd())) lines[lines.length - 1] += part;
    else lines.push(part);
  }
  if (lines.length > BUBBLE_LINES_MAX) lines.splice(BUBBLE_LINES_MAX - 1, Infinity, `${lines[BUBBLE_LINES_MAX - 1]}…`);
  return lines.map((line) => line.trimEnd());
}
