// @ts-check
// The Map page: regions by owner or load, and the changes to one of them.

import { groundFrom } from '/play/ground.js';
import { readLevel } from '/play/level-file.js';
import { LevelPicture } from '/play/level-picture.js';
import { fetchLevel } from '/play/sign-in.js';
import { call } from './api.js';
import { order } from './dialog.js';
import { h } from './dom.js';
import { count, extent, micros, number } from './format.js';
import { instances } from './game.js';
import { watch } from './live.js';
import { changed, go, replace } from './location.js';
import { cellHistory } from './map-cell.js';
import { entitiesNear, near } from './map-entities.js';
import { gameSchema, watchLayer } from './map-layer.js';
import { loadHue, ownerHue } from './map-paint.js';
import { MapView } from './map-view.js';
import {
  badge, banner, button, card, facts, form, heading, hint, input, link, row, select, shown, table,
} from './widgets.js';

/** @import { Live } from './live.js' */

const BUSIEST = 6;
const KEYS = 'Map of the regions. Arrow keys pan, plus and minus zoom, and Enter selects the region in the centre.';

/** @type {MapView | undefined} */
let mapView;

/** @type {(region: Region, line?: import('./map-paint.js').Line) => void} */
function split({ region, min_x, max_x, min_z, max_z }, line) {
  replace({ tool: '' });
  order({
    title: `Split region ${region}`,
    effect: 'The eastern or southern part becomes another region. Players stay connected.',
    verb: 'Split',
    fields: h('div.row.fields', {},
      select('Line', 'axis', [['x', 'Vertical'], ['z', 'Horizontal'], ['', 'Either, by load']], { value: line?.axis }),
      input('Metres', 'at', { type: 'number', step: 'any', value: line?.at, placeholder: 'The middle' })),
  }, ({ axis, at }) => {
    if (!axis && at) throw new Error('a split by load chooses its own line: clear the metres');
    // Without a position, the server would choose the direction too.
    const middle = Math.round((axis === 'x' ? min_x + max_x : min_z + max_z) / 2);
    return { kind: 'split', region, ...(axis && { [axis]: at ? Number(at) : middle }) };
  });
}

/** @type {(a: Ground, b: Ground) => boolean} */
const shareEdge = (a, b) => (a.min_x === b.min_x && a.max_x === b.max_x && (a.min_z === b.max_z || a.max_z === b.min_z))
  || (a.min_z === b.min_z && a.max_z === b.max_z && (a.min_x === b.max_x || a.max_x === b.min_x));

/** @type {(chosen: Region, regions: Region[]) => Child} */
function actions(chosen, regions) {
  const { region, owner, hosts } = chosen;
  const neighbours = regions.filter((it) => shareEdge(it, chosen)).map((it) => [`${it.region}`, `Region ${it.region}`]);
  const nodes = hosts.filter((node) => node !== owner).map((node) => [`${node}`, `Node ${node}`]);
  const merge = () => order({
    title: `Merge region ${region}`,
    effect: 'The region leaves the map, and a neighbour takes its area and everything in it. Players stay connected.',
    verb: 'Merge',
    fields: select('Into', 'into', neighbours),
  }, ({ into }) => ({ kind: 'merge', region, into: Number(into) }));
  const move = () => order({
    title: `Move region ${region}`,
    effect: 'Another of its hosts takes over the simulation. Players stay connected.',
    verb: 'Move',
    fields: select('To', 'to', [['', 'The least loaded node'], ...nodes]),
  }, ({ to }) => ({ kind: 'move', region, to: Number(to) || undefined }));
  const drawLine = () => {
    replace({ tool: 'split' });
    mapView?.canvas.scrollIntoView({ block: 'nearest' });
  };
  return row(button('Split', drawLine), neighbours.length > 0 && button('Merge', merge),
    nodes.length > 0 && button('Move', move));
}

/** @type {(regions: Region[], byLoad: boolean) => Child} */
function legend(regions, byLoad) {
  /** @type {(hue: number, text: string) => Child} */
  const key = (hue, text) => h('span.key', { style: `--series: hsl(${hue} 70% 48%)` }, text);
  const owners = [...new Set(regions.flatMap((it) => it.owner ?? []))].sort((a, b) => a - b);
  return byLoad ? [key(loadHue(0), 'Below 50%'), key(loadHue(50), '50% to 85%'), key(loadHue(85), 'From 85%')]
    : owners.map((node) => key(ownerHue(node), `Node ${node}`));
}

/** @type {(names: string[], current?: string) => Child} no layer is named `-` */
const layerTabs = (names, current = '-') => h('nav.tabs', { 'aria-label': 'Layers' }, [...names, '-'].map((layer) =>
  h('a', { href: changed({ layer }), 'aria-current': layer === current && 'true' }, layer === '-' ? 'None' : layer)));

async function loadGround() {
  /** @type {{ level_id?: string }} */
  const map = await call('/play/map.json');
  if (!map.level_id) return groundFrom(map);
  return new LevelPicture(await readLevel(await fetchLevel(location.origin, map.level_id)));
}

/** @type {(world: World, view: View) => Child} */
function content({ regions, map_epoch: epoch }, view) {
  const { query, operator } = view;
  // The ground is loaded again when the world has grown.
  const area = regions.reduce((sum, it) => sum + (it.max_x - it.min_x) * (it.max_z - it.min_z), 0);
  const ground = watch(`/play/map.json ${Math.round(area)}`, Infinity, loadGround);
  const [wanted, byLoad] = [query.get('region') ?? '', query.get('by') === 'load'];
  const chosen = regions.find((it) => it.region === Number(wanted));
  const splitting = operator.gives_orders && query.get('tool') === 'split' ? chosen : undefined;
  const schema = operator.name ? gameSchema() : undefined;
  const layers = schema?.layers ?? [];
  const layer = query.has('layer') ? layers.find(({ name }) => name === query.get('layer')) : layers[0];
  const cells = schema && layer && watchLayer(schema, layer, mapView?.restingArea, regions);
  const nearby = splitting ? undefined : entitiesNear(view);
  /** @type {import('./map-view.js').Controls} */
  const scene = {
    regions, chosen, byLoad, ground: ground.data, layer: cells?.image, found: nearby?.found,
    choose(region, metres, scale = 1) {
      const cell = region && metres && cells?.image?.cellAt(metres)?.join();
      go({ region: region?.region, tool: '', cell, before: '', entity: '',
        near: region && metres && operator.moderates ? near(metres, scale) : '' });
    },
    split: splitting && ((line) => split(splitting, line)),
  };
  // The canvas is in the document once the page has been drawn.
  queueMicrotask(() => {
    const canvas = document.querySelector('canvas');
    if (canvas && mapView?.canvas !== canvas) mapView = new MapView(canvas, scene);
    mapView?.show(scene);
  });
  const players = regions.reduce((sum, it) => sum + it.players, 0);
  const busiest = regions.toSorted((a, b) => b.load_percent - a.load_percent || b.players - a.players);
  return h('div.map', {},
    h('div.stack', {},
      h('div.viewport', {}, h('canvas', { tabindex: 0, role: 'application', 'aria-label': KEYS }),
        row(button('+', () => mapView?.zoom(1.5), '', 'Zoom in'),
          button('−', () => mapView?.zoom(1 / 1.5), '', 'Zoom out'), button('Fit', () => mapView?.look()))),
      ground.error && banner('warn', `The ground cannot be drawn: ${ground.error.message}`),
      layers.length > 0 && layerTabs(layers.map(({ name }) => name), layer?.name),
      cells?.notes,
      h('div.head', {}, row(legend(regions, byLoad)),
        hint(`${count(regions.length, 'region')} · ${count(players, 'player')} · map epoch ${epoch}`))),
    h('div.stack', {},
      chosen ? card(`Region ${chosen.region}`, [
        splitting ? row(button('Enter numbers', () => split(chosen)), button('Cancel', () => replace({ tool: '' })))
          : operator.gives_orders && actions(chosen, regions),
        splitting && banner('warn', 'Drag a line across the region.'),
        facts({
          Owner: chosen.owner ? link(`#/nodes/${chosen.owner}`, `Node ${chosen.owner}`) : badge('None', 'bad'),
          Hosts: chosen.hosts.join(', '),
          Load: chosen.asleep ? 'Asleep' : `${chosen.load_percent}%, ${micros(chosen.step_us)} a tick`,
          Players: number(chosen.players),
          Entities: number(chosen.entities),
          Area: extent(chosen),
        }),
      ]) : banner('', wanted ? `Region ${wanted} is not on the map. It may host an instance.`
        : `Select a region on the map.${operator.name ? '' : ' Sign in to see players.'}`),
      cellHistory(view),
      nearby?.card,
      card('Busiest regions', [
        table(busiest.slice(0, BUSIEST), {
          Region: (it) => link(changed({ region: it.region, tool: '' }), `Region ${it.region}`),
          Players: (it) => number(it.players),
          Load: (it) => `${it.load_percent}%`,
        }),
        regions.length > BUSIEST
          && form(go, input('Region number', 'region', { type: 'number', value: wanted }), h('button', {}, 'Select')),
      ])));
}

/** @type {(view: View) => Child} */
export function map(view) {
  /** @type {Live<World>} */
  const world = watch('world', 1000);
  const by = view.query.get('by') ?? '';
  return [
    heading('Map', h('nav.tabs', { 'aria-label': 'Colours' }, [['', 'By owner'], ['load', 'By load']]
      .map(([value, text]) => h('a', { href: changed({ by: value }), 'aria-current': value === by && 'true' }, text)))),
    shown(world, (it) => content(it, view)),
    view.operator.name && instances(view),
  ];
}
