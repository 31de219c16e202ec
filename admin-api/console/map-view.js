// @ts-check
// The map's camera, and what the mouse, fingers and keys do on it.

import { here, replace } from './location.js';
import { paint } from './map-paint.js';

/** @import { Camera, Line, Scene } from './map-paint.js' */
/** @typedef {(region?: Region, metres?: number[], scale?: number) => void} Choose */
/** @typedef {Scene & { choose: Choose, split?: (line: Line) => void }} Controls */

/** A pointer that moves less has clicked. */
const CLICK_PX = 6;
const SPAN_MIN_M = 16;
/** Browsers limit how often the address may change. */
const SAVE_AFTER_MS = 250;
/** @type {Record<string, [number, number]>} */
const ARROWS = { ArrowLeft: [-60, 0], ArrowRight: [60, 0], ArrowUp: [0, -60], ArrowDown: [0, 60] };

export class MapView {
  /** @type {number[] | undefined} the centre and the width in metres; undefined shows everything */
  #at;
  #saved = '';
  #timer = 0;
  #frame = 0;
  /** @type {Map<number, number[]>} */
  #pointers = new Map();
  #start = [0, 0];
  #hasMoved = false;
  /** @type {Line | undefined} */
  #line;

  /**
   * @param {HTMLCanvasElement} canvas
   * @param {Controls} scene - while it has `split`, dragging draws a line
   */
  constructor(canvas, scene) {
    this.canvas = canvas;
    this.scene = scene;
    new ResizeObserver(() => this.#repaint()).observe(canvas);
    canvas.onpointerdown = (event) => {
      if (event.button) return;
      canvas.setPointerCapture(event.pointerId);
      this.#pointers.set(event.pointerId, this.#start = [event.offsetX, event.offsetY]);
      this.#hasMoved = this.#pointers.size > 1;
    };
    canvas.onpointermove = (event) => {
      canvas.title = this.scene.layer?.describe(this.#metres([event.offsetX, event.offsetY])) ?? '';
      this.#drag(event);
    };
    canvas.onpointerup = canvas.onpointercancel = (event) => this.#release(event);
    canvas.onwheel = (event) => {
      event.preventDefault();
      this.zoom(2 ** (-event.deltaY / (event.deltaMode ? 12 : 400)), [event.offsetX, event.offsetY]);
    };
    canvas.onkeydown = (event) => {
      if (event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.key in ARROWS) this.#pan(...ARROWS[event.key]);
      else if (['+', '=', '-'].includes(event.key)) this.zoom(event.key === '-' ? 1 / 1.5 : 1.5);
      else if (event.key === 'Enter') this.#choose(this.#centre);
      else if (event.key === 'Escape') this.scene.choose(this.scene.split && this.scene.chosen);
      else return;
      event.preventDefault();
    };
  }

  /** @param {Controls} scene */
  show(scene) {
    const linked = here().query.get('at') ?? '';
    if (linked !== this.#saved) {
      const at = linked.split(',').map(Number);
      [this.#saved, this.#at] = [linked, at.every(Number.isFinite) && at[2] >= SPAN_MIN_M ? at : undefined];
    }
    this.scene = scene;
    this.canvas.style.cursor = scene.split ? 'crosshair' : 'grab';
    this.#repaint();
  }

  /** @type {(factor: number, around?: number[]) => void} */
  zoom(factor, around = this.#centre) {
    const [[x, z, span], [fixedX, fixedZ]] = [this.#at ?? this.#whole, this.#metres(around)];
    const share = Math.max(SPAN_MIN_M, Math.min(span / factor, 2 * this.#whole[2])) / span;
    this.look([fixedX + (x - fixedX) * share, fixedZ + (z - fixedZ) * share, span * share]);
  }

  /** @param {number[]} [at] */
  look(at) {
    this.#at = at;
    this.#repaint();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      if (this.canvas.isConnected) replace({ at: this.#saved = at?.map(Math.round).join() ?? '' });
    }, SAVE_AFTER_MS);
  }

  /** What was in view when the camera last came to rest, in whole metres. Undefined if that was everything. */
  get restingArea() {
    const [x, z, span] = this.#saved.split(',').map(Number);
    const depth = span * this.#centre[1] / this.#centre[0];
    if (!(depth > 0 && Number.isFinite(x + z + depth))) return undefined;
    const [min_x, min_z] = [x - span / 2 - 1, z - depth / 2 - 1].map(Math.floor);
    const [max_x, max_z] = [x + span / 2 + 1, z + depth / 2 + 1].map(Math.ceil);
    return { min_x, min_z, max_x, max_z };
  }

  get #centre() {
    return [this.canvas.clientWidth / 2, this.canvas.clientHeight / 2];
  }

  get #whole() {
    const { regions } = this.scene;
    const [west, east] = [Math.min(...regions.map((it) => it.min_x)), Math.max(...regions.map((it) => it.max_x))];
    const [north, south] = [Math.min(...regions.map((it) => it.min_z)), Math.max(...regions.map((it) => it.max_z))];
    const span = Math.max(east - west, (south - north) * this.#centre[0] / this.#centre[1]);
    return [(west + east) / 2, (north + south) / 2, 1.03 * span];
  }

  /** @returns {Camera} */
  get #camera() {
    const [[x, z, span], { clientWidth: width, clientHeight: height }] = [this.#at ?? this.#whole, this.canvas];
    return { left: x - span / 2, top: z - span * height / width / 2, scale: width / span, width, height };
  }

  /** @param {number[]} pixel */
  #metres([x, y]) {
    const { left, top, scale } = this.#camera;
    return [left + x / scale, top + y / scale];
  }

  /** @type {(right: number, down: number) => void} */
  #pan(right, down) {
    this.look([...this.#metres([this.#centre[0] + right, this.#centre[1] + down]), (this.#at ?? this.#whole)[2]]);
  }

  /** @param {number[]} pixel */
  #choose(pixel) {
    const [x, z] = this.#metres(pixel);
    const region = this.scene.regions.find((it) => it.min_x <= x && x < it.max_x && it.min_z <= z && z < it.max_z);
    this.scene.choose(region, [x, z], this.#camera.scale);
  }

  /** @param {PointerEvent} event */
  #drag({ pointerId, offsetX: x, offsetY: y }) {
    const [last, [startX, startY]] = [this.#pointers.get(pointerId), this.#start];
    if (!last || !(this.#hasMoved ||= Math.hypot(x - startX, y - startY) > CLICK_PX)) return;
    const other = [...this.#pointers.values()].find((it) => it !== last);
    this.#pointers.set(pointerId, [x, y]);
    if (other) {
      const apart = (/** @type {number[]} */ it) => Math.hypot(it[0] - other[0], it[1] - other[1]) || 1;
      this.zoom(apart([x, y]) / apart(last), other);
    } else if (this.scene.split) {
      const [atX, atZ] = this.#metres([(x + startX) / 2, (y + startY) / 2]).map(Math.round);
      this.#line = Math.abs(y - startY) > Math.abs(x - startX) ? { axis: 'x', at: atX } : { axis: 'z', at: atZ };
      this.#repaint();
    } else {
      this.#pan(last[0] - x, last[1] - y);
    }
  }

  /** @param {PointerEvent} event */
  #release({ type, pointerId }) {
    if (this.#pointers.delete(pointerId) && type === 'pointerup') {
      if (this.#line) this.scene.split?.(this.#line);
      else if (!this.#hasMoved) this.#choose(this.#start);
    }
    this.#line = undefined;
    this.#repaint();
  }

  #repaint() {
    this.#frame ||= requestAnimationFrame(() => {
      this.#frame = 0;
      const [camera, context] = [this.#camera, this.canvas.getContext('2d')];
      if (!context || !(camera.scale > 0)) return;
      [this.canvas.width, this.canvas.height] = [camera.width * devicePixelRatio, camera.height * devicePixelRatio];
      context.scale(devicePixelRatio, devicePixelRatio);
      if (!paint(context, camera, this.scene, this.#line)) this.#repaint();
    });
  }
}
