// @ts-check
// Builds and updates elements. Text only ever becomes text nodes, so no name can become markup, and its control
// characters are escaped, so none can hide or reverse what follows it.

/** @typedef {Record<string, string | number | boolean | undefined | ((event: any) => unknown)>} Attributes */

const SVG = new Set(['svg', 'path', 'rect', 'line', 'text']);
const HANDLERS = /** @type {const} */ (['onclick', 'onsubmit', 'onchange', 'onpointermove', 'onpointerleave']);

const LABELS = ['aria-label', 'title'];
/** Control characters other than tabs and line breaks, line separators, and overrides of the direction of text. */
const INVISIBLE = /[[\p{Cc}\u2028-\u202e\u2066-\u2069]--[\t\n]]/gv;

/** @type {(text: string) => string} */
const visible = (text) =>
  text.replace(INVISIBLE, (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** @type {(child: Child) => Node[]} */
function nodes(child) {
  if (Array.isArray(child)) return child.flatMap(nodes);
  if (child instanceof Node) return [child];
  // An empty node keeps the places of its siblings, which are matched by position.
  return [new Text(child === false ? '' : visible(String(child ?? '')))];
}

/** @type {(tag: string, attributes?: Attributes, ...children: Child[]) => HTMLElement} `tag` may end in `.class` */
export function h(tag, attributes = {}, ...children) {
  const [name, ...classes] = tag.split('.');
  const namespace = `http://www.w3.org/${SVG.has(name) ? '2000/svg' : '1999/xhtml'}`;
  const element = /** @type {HTMLElement} */ (document.createElementNS(namespace, name));
  element.classList.add(...classes.filter(Boolean));
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'function') Object.assign(element, { [key]: value });
    else if (typeof value === 'string' && LABELS.includes(key)) element.setAttribute(key, visible(value));
    else if (value !== false && value !== undefined) element.setAttribute(key, value === true ? '' : String(value));
  }
  element.append(...nodes(children));
  return element;
}

/**
 * The label of a row's button names that row. When rows shift, neither the focus nor a press may pass to another one.
 * @type {(node: Node) => string}
 */
const identity = (node) => (node instanceof HTMLButtonElement ? `BUTTON ${node.ariaLabel}` : node.nodeName);

/**
 * Changes only what differs, so that the focus, selected text and typed values survive a refresh.
 * @type {(parent: Element, content: Child) => void}
 */
export function patch(parent, content) {
  const [before, after] = [[...parent.childNodes], nodes(content)];
  before.slice(after.length).forEach((node) => node.remove());
  after.forEach((fresh, at) => {
    const old = before[at];
    if (!old) parent.append(fresh);
    else if (identity(old) !== identity(fresh)) old.replaceWith(fresh);
    else if (old instanceof Element) update(/** @type {HTMLElement} */ (old), /** @type {HTMLElement} */ (fresh));
    else if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
  });
}

/** @type {(old: HTMLElement, fresh: HTMLElement) => void} */
function update(old, fresh) {
  // Its size and its pixels belong to the code that draws it.
  if (old instanceof HTMLCanvasElement) return;
  const value = fresh.getAttribute('value');
  const hasNewValue = value !== null && value !== old.getAttribute('value');
  for (const name of old.getAttributeNames()) {
    if (!fresh.hasAttribute(name) && name !== 'open') old.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const name of HANDLERS) if (old[name] !== fresh[name]) Object.assign(old, { [name]: fresh[name] });
  patch(old, [...fresh.childNodes]);
  if (hasNewValue) Object.assign(old, { value });
}

export const find = (/** @type {string} */ selector) => /** @type {HTMLElement} */ (document.querySelector(selector));

/** Asks for the page to be drawn again. */
export const redraw = () => dispatchEvent(new Event('redraw'));
