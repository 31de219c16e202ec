// The panels around the canvas. Text from players and servers is always set as text, never as HTML.

import { hold } from './buttons.js';
import { captionOf, drawOverview } from './regions.js';
import { icon } from './sprites.js';
import { button, element } from './ui.js';

const LOG_LINES = 200;
/** More than a sign-in can bring: the history of a guild and a party, and all that is pending. */
const TOLD_MAX = 1000;
const OUTAGE_MS = 10_000;

export class Hud {
  #blank = element('hud').cloneNode(true);
  /** @type {Set<string>} */
  #told = new Set();

  constructor() {
    element('cast').append(...['sheep0', 'player0', 'villager0', 'player2', 'chicken0'].map((name) => icon(name, 3)));
  }

  /** Replaces every panel with a blank one, so that nothing of one player is left for the next. */
  reset() {
    document.querySelector('dialog')?.close();
    element('hud').replaceWith(this.#blank.cloneNode(true));
    this.#told.clear();
  }

  show(playing) {
    element('welcome').hidden = playing;
    element('hud').hidden = !playing;
    element('view').inert = !playing;
  }

  /** @param {string} text - what happened during a pause, or a game master's notice; it stays in the log */
  outage(text) {
    element('outage').textContent = text;
    this.line('', text);
    clearTimeout(this.outageTimer);
    this.outageTimer = setTimeout(() => element('outage').replaceChildren(), OUTAGE_MS);
  }

  /** @type {(isInLevel: boolean, isSideView: boolean) => void} */
  showJumps(isInLevel, isSideView) {
    element('jumps').hidden = !isInLevel;
    element('drop').hidden = !isSideView;
    element('gather')?.querySelector('kbd').replaceChildren(isInLevel ? 'G' : 'Space');
  }

  /** @param {boolean} isShown */
  showRegions(isShown) {
    element('borders').setAttribute('aria-pressed', String(isShown));
    element('regions').hidden = !isShown;
  }

  /**
   * @param {import('./servers.js').Region[]} regions
   * @param {number} own - the player's region
   * @param {number[]} player - in metres
   */
  regions(regions, own, player) {
    drawOverview(element('overview'), regions, player);
    const region = regions.find((one) => one.region === own);
    const caption = region ? captionOf(region) : `Region ${own}`;
    if (element('region').textContent !== caption) element('region').textContent = caption;
  }

  status(text) {
    if (element('status').textContent !== text) element('status').textContent = text;
  }

  signInError(text) {
    element('sign-in-error').textContent = text;
  }

  busy(busy) {
    element('enter').disabled = busy;
    element('enter').textContent = busy ? 'Entering…' : 'Enter the world';
  }

  figures(figures) {
    for (const [name, text] of Object.entries(figures)) {
      const field = element(`f-${name}`);
      if (field.textContent !== text) field.textContent = text;
    }
  }

  line(by, text) {
    const log = element('log');
    const atEnd = log.scrollTop + log.clientHeight >= log.scrollHeight - 4;
    const item = document.createElement('li');
    if (by) {
      const name = document.createElement('span');
      name.className = 'by';
      name.textContent = `${by}: `;
      item.append(name, text);
    } else {
      item.className = 'note';
      item.textContent = text;
    }
    log.append(item);
    while (log.children.length > LOG_LINES) log.firstChild.remove();
    if (atEnd) log.scrollTop = log.scrollHeight;
    return item;
  }

  /** @param {string} key - of something to tell. Returns false if this was called with it before. */
  isNew(key) {
    const isNew = !this.#told.has(key);
    this.#told.add(key);
    if (this.#told.size > TOLD_MAX) this.#told.delete(this.#told.values().next().value);
    return isNew;
  }

  /**
   * Adds a note to the log, and returns whether it did.
   * @param {string} text
   * @param {boolean} isReminder - a reminder is left out if the player has been told already
   */
  news(text, isReminder = false) {
    const isShown = this.isNew(text) || !isReminder;
    if (isShown) this.line('', text);
    return isShown;
  }

  /** @param {HTMLElement[]} items - that `line` returned */
  moveToTop(items) {
    element('log').prepend(...items);
    element('log').scrollTop = element('log').scrollHeight;
  }

  /** @param {string} key - the `data-key` that the caller of `line` gave its element */
  removeLine(key) {
    [...element('log').children].findLast((item) => item.dataset.key === key)?.remove();
  }

  /** @param {string} text - the start of a line, for the player to complete */
  prompt(text) {
    element('say-text').value = text;
    element('say-text').focus();
  }

  /** @param {{ kind: number, name: string, count: number, press: () => unknown }[]} stacks */
  inventory(stacks) {
    element('inventory-count').textContent = String(stacks.reduce((sum, { count }) => sum + count, 0));
    element('items').replaceChildren(
      ...stacks.map(({ kind, name, count, press }) => {
        const stack = button('', press, name);
        stack.append(icon('item', kind), create('span', String(count)));
        stack.title = stack.ariaLabel = `${name}: ${count}`;
        return Object.assign(create('li', stack), { className: 'stack' });
      }),
    );
  }

  /**
   * What the player of any other game knows of itself.
   * @param {import('./any.js').Value[]} values
   */
  own(values) {
    element('inventory-title').textContent = 'You';
    element('items').hidden = values.length === 0;
    element('inventory').hidden = values.length === 0 && element('components').hidden;
    element('items').replaceChildren(
      ...values.map(({ name, form, full, value }) => {
        const line = document.createElement('li');
        const label = document.createElement('span');
        label.textContent = name;
        line.append(label, form === 'bar' ? bar(Number(value), full ?? 1) : String(value));
        return line;
      }),
    );
  }

  /**
   * The player's own components.
   * @param {({ name: string } & ReturnType<typeof import('./text.js').layOut>)[]} components
   */
  components(components) {
    element('components').hidden = components.length === 0;
    element('inventory').hidden = components.length === 0 && element('items').hidden;
    element('components').replaceChildren(
      ...components.flatMap(({ name, text, bars, rows }) => [
        create('dt', name),
        ...bars.map((one) => create('dd', `${one.name} ${one.value} `, bar(one.value, one.full))),
        ...[text, ...rows].filter(Boolean).map((line) => create('dd', line)),
      ]),
    );
  }

  /**
   * Adds a form for each route, before the buttons that `actions` made.
   * @template {{ name: string, inputs: import('./text.js').Input[] }} Route
   * @param {Route[]} routes
   * @param {(route: Route, typed: string[]) => unknown} call
   * @param {() => import('./index.js').Entity[]} entities - suggested in fields that take an entity
   */
  routes(routes, call, entities) {
    const suggest = () =>
      element('entities').replaceChildren(...entities().map(({ id, name }) => new Option(name, String(id))));
    const forms = routes.map((route) => {
      const fields = route.inputs.map(({ path, type, hint, choices }) => {
        const field = choices ? create('select', ...choices.map((choice) => new Option(choice))) : create('input');
        field.title = `${path.join('.')} ${hint}`.trim();
        field.setAttribute('placeholder', path.join('.') || hint);
        field.setAttribute('aria-label', `${route.name}: ${path.join('.')}`);
        if (type === 'entity') {
          field.setAttribute('list', 'entities');
          field.addEventListener('focus', suggest);
        }
        return field;
      });
      return form(route.name, fields, (typed) => call(route, typed));
    });
    element('actions').prepend(...forms);
  }

  /**
   * Buttons for the actions of any other game. What an action takes is typed beside its button.
   * @param {import('./any.js').ActionGuide[]} actions
   * @param {(action: import('./any.js').ActionGuide, typed: string[]) => unknown} act
   */
  actions(actions, act) {
    const buttons = actions.map((action) => {
      const fields = action.takes.map((field) => {
        const input = document.createElement('input');
        input.placeholder = field.name;
        input.setAttribute('aria-label', `${action.name}: ${field.name}`);
        input.size = 8;
        return input;
      });
      return form(action.name, fields, (typed) => act(action, typed));
    });
    element('actions').replaceChildren(...buttons, element('leave'));
  }

  /**
   * @param {string|undefined} name - of what the field for talking does; without one there is no such field
   * @param {boolean} labelled - whether a button shows that name
   */
  talking(name, labelled = false) {
    element('say').hidden = name === undefined;
    element('say-send').hidden = !labelled;
    element('say-send').textContent = name;
  }
}

/**
 * @param {string} tag
 * @param {(Node|string)[]} children - strings become text nodes
 */
export function create(tag, ...children) {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
}

/** @type {(name: string, fields: HTMLInputElement[], submit: (typed: string[]) => unknown) => HTMLElement} */
function form(name, fields, submit) {
  const send = create('button', name);
  const created = create('form', ...fields, send);
  created.addEventListener('submit', (event) => {
    event.preventDefault();
    hold(send, submit(fields.map((field) => field.value)));
  });
  return created;
}

/**
 * @param {number} value
 * @param {number} full
 */
function bar(value, full) {
  const meter = document.createElement('meter');
  meter.max = full;
  meter.value = value;
  meter.title = `${value} of ${full}`;
  return meter;
}
