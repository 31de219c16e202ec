// Draws the regions: the hue is the owner, the strength is the load, and the dots are players.

/** @typedef {import('./api.js').Region} Region */

/** A region that is narrower than this share of the map has no room for its label. */
const LABELLED_FROM = 0.11;

/**
 * @param {Element} parent
 * @param {string} name
 * @param {Record<string, string | number>} attributes
 * @returns {SVGElement}
 */
function add(parent, name, attributes) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, String(value));
  return parent.appendChild(element);
}

/**
 * @param {Element} svg
 * @param {Region[]} regions
 * @param {number} chosen the region that is outlined
 */
export function drawMap(svg, regions, chosen) {
  const west = Math.min(...regions.map((r) => r.min_x));
  const north = Math.min(...regions.map((r) => r.min_z));
  const wide = Math.max(...regions.map((r) => r.max_x)) - west;
  const deep = Math.max(...regions.map((r) => r.max_z)) - north;
  const side = Math.max(wide, deep);
  svg.setAttribute('viewBox', `${west} ${north} ${wide} ${deep}`);
  svg.replaceChildren();
  const grounds = add(svg, 'g', {});
  add(svg, 'path', { d: regions.flatMap((r) => r.positions ?? []).map(([x, z]) => `M${x} ${z}h0`).join('') });
  for (const r of regions) {
    const [width, height] = [r.max_x - r.min_x, r.max_z - r.min_z];
    const strength = 0.18 + 0.5 * Math.min(1, r.load_percent / 100);
    const fill = r.owner ? `hsl(${r.owner * 137} 55% 50% / ${strength})` : 'transparent';
    const rect = add(grounds, 'rect', { x: r.min_x, y: r.min_z, width, height, fill, 'data-region': r.region });
    rect.classList.toggle('chosen', r.region === chosen);
    if (Math.min(width, height) < side * LABELLED_FROM) continue;
    const size = side / 36;
    const owner = r.owner ? `node ${r.owner}` : 'no owner';
    const lines = [`#${r.region}`, owner, r.asleep ? 'asleep' : `${r.load_percent} %`];
    lines.forEach((line, row) => {
      add(svg, 'text', { x: r.min_x + size / 2, y: r.min_z + size * 1.2 * (row + 1), 'font-size': size }).append(line);
    });
  }
}
