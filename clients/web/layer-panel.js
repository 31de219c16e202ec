// @ts-check
// The panel of a game with layers: the values of the cell under the pointer, and the route that a click calls with it.

import { create } from './hud.js';
import { inWords, inputsFor } from './text.js';
import { element } from './ui.js';

/** @import { Client, RouteSchema, Schema, Vec2 } from './index.js' */
/** @import { LayerView } from './layer-view.js' */

/** @type {(schema: Schema, route: RouteSchema) => string[]|undefined} the paths of its first cell's x and y */
function cellInputs(schema, { request }) {
  const inputs = inputsFor(schema, { named: request });
  const paths = inputs.filter(({ type }) => /^[iu]\d+$/.test(String(type))).map(({ path }) => path.join('.'));
  const pairs = paths.filter((path) => /(^|[._])x$/.test(path))
    .flatMap((x) => ['y', 'z'].map((axis) => [x, x.slice(0, -1) + axis]));
  return pairs.find(([, y]) => paths.includes(y));
}

export class LayerPanel {
  #client;
  #view;
  #tool = /** @type {HTMLSelectElement} */ (element('cell-tool'));
  /** @type {Map<string, string[]>} by route */
  #inputs = new Map();
  /** @type {Map<string, HTMLElement>} by layer */
  #values = new Map();

  /**
   * @param {Client} client
   * @param {LayerView} view
   */
  constructor(client, view) {
    this.#client = client;
    this.#view = view;
    // The keys must steer again.
    this.#tool.onchange = () => element('view').focus();
  }

  /** Lists the layers and routes of the client's schema. */
  describe() {
    const { schema } = this.#client;
    const layers = schema?.layers ?? [];
    element('layers').hidden = layers.length === 0;
    this.#values = new Map(layers.map(({ name }) => [name, create('dd')]));
    element('cell-values').replaceChildren(...[...this.#values].flatMap(([name, value]) => [this.#title(name), value]));
    this.#inputs.clear();
    for (const route of schema && layers.length > 0 ? schema.routes : []) {
      const paths = schema && cellInputs(schema, route);
      if (paths) this.#inputs.set(route.name, paths);
    }
    const chosen = this.#tool.value;
    const calls = this.#inputs.keys().map((name) => new Option(`calls ${name}`, name, false, name === chosen));
    this.#tool.replaceChildren(new Option('walks', ''), ...calls);
  }

  /** @param {Vec2} position - of the pointer, in metres */
  show(position) {
    const { schema, mapLayers } = this.#client;
    if (!schema?.layers) return;
    const cell = mapLayers.cellAt(position);
    this.#view.marked = cell;
    setText(element('cell'), `Cell ${cell.x}, ${cell.y}`);
    for (const { name, type } of schema.layers) {
      const value = mapLayers.get(name, cell);
      setText(this.#values.get(name), value === undefined ? 'not loaded' : inWords(schema, { named: type }, value));
    }
  }

  /**
   * Submits the chosen route's form with the cell at a position. Returns false if a click should walk instead.
   * @param {Vec2} position
   */
  click(position) {
    const route = this.#tool.value;
    const { x, y } = this.#client.mapLayers.cellAt(position);
    const fields = [...element('actions').querySelectorAll('input')];
    const [column, row] = (this.#inputs.get(route) ?? [])
      .map((path) => fields.find(({ ariaLabel }) => ariaLabel === `${route}: ${path}`));
    if (!column || !row) return false;
    column.value = String(x);
    row.value = String(y);
    column.form?.requestSubmit();
    return true;
  }

  /** @param {string} layer */
  #title(layer) {
    const { hidden } = this.#view;
    const box = Object.assign(document.createElement('input'), { type: 'checkbox', checked: !hidden.has(layer) });
    box.onchange = () => {
      if (box.checked) hidden.delete(layer);
      else hidden.add(layer);
      element('view').focus();
    };
    return create('dt', create('label', box, layer));
  }
}

/** @type {(target: HTMLElement|undefined, text: string) => void} */
function setText(target, text) {
  if (target && target.textContent !== text) target.textContent = text;
}
