// @ts-check
// The Inspector page: entities, the resources of regions, and the keys of services.

import { h } from './dom.js';
import { number } from './format.js';
import {
  block, entity, inspect, inspected, key, place, position, summary, text, title,
} from './inspector-values.js';
import { refresh } from './live.js';
import { changed, go } from './location.js';
import {
  button, card, empty, form, heading, hint, input, link, pager, row, select, table, tabs,
} from './widgets.js';

/** @import { Live } from './live.js' */

const SUGGESTIONS_MAX = 500;
const RECORDS_PER_PAGE = 12;
const AND = '&&';

/** @type {(shape: unknown, path: string) => string[]} the beginnings of the conditions that a type allows */
function suggestions(shape, path) {
  if (Array.isArray(shape)) return shape.map((member) => `${path}=${member}`);
  if (typeof shape !== 'object' || shape === null) return [`${path}=`];
  return Object.entries(shape)
    .flatMap(([name, part]) => suggestions(part, name === '=' ? path : [path, name].filter(Boolean).join('.')));
}

/** @type {(query: URLSearchParams, options: string[]) => Child} */
const conditionField = (query, options) => [
  input('Conditions', 'where', {
    type: 'search', value: query.get('where') ?? '', list: 'conditions', spellcheck: 'false',
    placeholder: `field<10 ${AND} field~text`,
  }),
  h('datalist', { id: 'conditions' }, options.slice(0, SUGGESTIONS_MAX).map((value) => h('option', { value }))),
];

/** @type {(query: URLSearchParams, ...content: Child[]) => Child} */
const search = (query, ...content) => form((values) => {
  if (Object.entries(values).every(([name, value]) => value === (query.get(name) ?? ''))) refresh();
  else go({ ...values, after: '', entity: '', key: '', rows: '' });
}, content, h('button.primary', {}, 'Search'));

/** A cursor or a key can be empty, so the address has it after a sign. */
const marked = (/** @type {string | null} */ value) => (value === null ? false : `=${value}`);

/** @type {(query: URLSearchParams, name: string) => string | undefined} */
const unmarked = (query, name) => query.get(name)?.slice(1);

/** @type {(query: URLSearchParams) => Omit<Inspection, 'subject'>} */
const filters = (query) => ({
  where: query.get('where')?.split(AND).filter((it) => it.trim()),
  after: unmarked(query, 'after'),
});

/** @type {(query: URLSearchParams) => Omit<Inspection, 'subject'>} */
const scope = (query) => ({
  region: Number(query.get('region')) || undefined,
  map: query.get('map') ?? undefined,
  instance: query.get('instance') ?? undefined,
});

/** @type {(query: URLSearchParams, kind: string, label: string, ...more: Child[]) => Child} */
function regionSearch(query, kind, label, ...more) {
  /** @type {Live<InspectionPage<InspectedType>>} */
  const live = inspect({ subject: 'types' });
  const types = live.data?.items.filter((it) => it.kind === kind) ?? [];
  const chosen = query.get('with') ?? '';
  const names = new Set([...types.map((it) => it.id), chosen].filter(Boolean));
  const field = (/** @type {string} */ name, /** @type {string} */ caption, type = 'text') =>
    input(caption, name, { type, min: type === 'number' && 1, value: query.get(name) ?? '' });
  return search(query,
    select(label, 'with', [['', 'Any'], ...[...names].map((it) => [it, it])], { value: chosen }),
    conditionField(query, types.flatMap(({ id, shape }) => (!chosen || id === chosen ? suggestions(shape, id) : []))),
    more, field('region', 'Region', 'number'), field('map', 'Map'), field('instance', 'Instance'));
}

/** @type {(view: View, id: string) => Child} */
function chosenEntity({ query, operator }, id) {
  /** @type {Live<InspectionPage<InspectedEntity>>} an entity is found wherever it has gone, unless it is parked */
  const live = inspect({ subject: 'entities', id, instance: scope(query).instance });
  const found = live.data?.items[0];
  const onMap = found && !found.map && `#/map?near=${found.position[0]},${found.position[2]},8&entity=${found.id}`
    + `&at=${Math.round(found.position[0])},${Math.round(found.position[2])},80`;
  return card(found ? title(found) : 'Entity', inspected(live, ({ items }) => items.map((it) => entity(it, operator))),
    onMap && link(onMap, 'On the map'), link(changed({ entity: '' }), 'Close'));
}

/** @type {(view: View) => Child} */
function entities(view) {
  const { query } = view;
  const [chosen, wanted] = [query.get('entity'), query.getAll('with')];
  const area = query.get('area')?.split(',').map((edge) => parseFloat(edge));
  const { where = [], after } = filters(query);
  const asked = [...wanted, ...where.map((it) => it.split('.')[0].trim())];
  /** @type {(it: InspectedEntity) => Child} the fields that the query is about, or else the names of all components */
  const components = (it) => {
    const known = Object.entries(it.components).filter(([name]) => asked.includes(name));
    return known.length > 0 ? known.map(([name, value]) => h('div', {}, text(name), ' ', summary(value)))
      : text(Object.keys(it.components).join(', ') || '–');
  };
  /** @type {(page: InspectionPage<InspectedEntity>) => Child} */
  const list = ({ items, next, unanswered }) => [
    table(items, {
      Entity: (it) =>
        h('a', { href: changed({ entity: it.id }), 'aria-current': it.id === chosen && 'true' }, title(it)),
      Place: (it) => [h('div', {}, place(it)), hint(position(it))],
      Components: components,
    }, unanswered.length === 0 && empty(next === null ? 'No entities match' : 'None on this page')),
    pager(query, 'after', marked(next)),
  ];
  const isAreaValid = !area || (area.length === 4 && area.every(Number.isFinite));
  return [
    regionSearch(query, 'component', 'Component',
      input('Area', 'area', { value: query.get('area') ?? '', placeholder: 'W, N, E, S' })),
    h('div.inspector', {},
      card('Entities', isAreaValid
        ? inspected(inspect({ subject: 'entities', with: wanted, where, after, area, ...scope(query) }), list)
        : empty('An area is four numbers', 'West, north, east and south, in metres.')),
      chosen && chosenEntity(view, chosen)),
  ];
}

/** @type {(view: View) => Child} */
function resources({ query }) {
  /** @type {Live<InspectionPage<InspectedRegion>>} */
  const live = inspect({ subject: 'resources', with: query.getAll('with'), ...filters(query), ...scope(query) });
  return [
    regionSearch(query, 'resource', 'Resource'),
    inspected(live, ({ items, next, unanswered }) => [
      items.length + unanswered.length === 0 && empty(next === null ? 'No regions match' : 'None on this page'),
      h('div.columns', {}, items.map((it) => card(place(it), Object.keys(it.resources).length === 0
        ? hint('The game has no resources.')
        : h('div.blocks', {}, Object.entries(it.resources).map(([name, value]) => block(text(name), value)),
          it.cuts.map(({ field, next, length }) => hint(text(field),
            ` is cut at ${number(next)} of ${number(length)}. The command line shows the rest.`)))))),
      pager(query, 'after', marked(next)),
    ]),
  ];
}

/** @type {(query: URLSearchParams, service: string) => Child} */
function keys(query, service) {
  const chosen = unmarked(query, 'key');
  /** @type {(page: InspectionPage<InspectedKey>) => Child} */
  const list = ({ items, next, unanswered }) => [
    table(items, {
      Key: ({ id }) =>
        h('a', { href: changed({ key: `=${id}`, rows: '' }), 'aria-current': id === chosen && 'true' }, text(id)),
      State: ({ state }) => (state === null ? hint('The default') : summary(state)),
    }, unanswered.length === 0 && empty(next === null ? 'No keys match' : 'None on this page')),
    pager(query, 'after', marked(next)),
  ];
  /** @type {(page: InspectionPage<InspectedKey>) => Child} */
  const records = ({ items, next }) => [items.map(key), pager(query, 'rows', marked(next))];
  const after = unmarked(query, 'rows');
  return h('div.inspector', {},
    card(['Keys of ', text(service)], inspected(inspect({ subject: 'keys', service, ...filters(query) }), list)),
    chosen !== undefined && card(['Key ', text(chosen)],
      inspected(inspect({ subject: 'keys', service, id: chosen, after, limit: RECORDS_PER_PAGE }), records),
      link(changed({ key: '', rows: '' }), 'Close')));
}

/** @type {(view: View) => Child} */
function services({ query, operator }) {
  /** @type {Live<InspectionPage<InspectedType>>} */
  const live = inspect({ subject: 'services' });
  return inspected(live, ({ items }) => {
    const allowed = items.filter((it) => operator.gives_orders || !it.is_internal)
      .toSorted((a, b) => Number(a.is_internal) - Number(b.is_internal));
    const service = query.get('service') ?? allowed[0]?.id;
    if (!service) return empty('This game has no services');
    const chosen = allowed.find((it) => it.id === service);
    return [
      search(query, select('Service', 'service', allowed.map((it) => [it.id, it.id]), { value: service }),
        conditionField(query, chosen ? suggestions(chosen.shape, '') : [])),
      keys(query, service),
    ];
  });
}

const TABS = new Map(Object.entries({ entities, resources, services }));

/** @type {(view: View) => Child} */
export function inspector(view) {
  const name = view.id || 'entities';
  const tab = TABS.get(name);
  if (!tab) return undefined;
  if (!view.operator.moderates) return [heading('Inspector'), empty('The inspector needs the game-master role')];
  return [heading('Inspector', row(tabs('inspector', [...TABS.keys()], name), button('Refresh', refresh))), tab(view)];
}
