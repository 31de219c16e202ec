// Uses the module that is generated from `all/sample_game.rs`. Each `@ts-expect-error` proves that a type is not `any`.

import { Code, RefusedError } from 'marchland';
import { type Colour, type Containers, EntityKind, SampleGame, type State } from './sample.js';

const game = new SampleGame({ name: 'Ada', url: 'http://127.0.0.1:7201' });

export async function typed(containers: Containers): Promise<unknown[]> {
  const { scalars, by_number, maybe_colour } = await game.echo.containers(containers);
  const values: [bigint, Uint8Array, State | undefined, Colour | undefined, number | undefined] =
    [scalars.long, scalars.data, by_number.get(1), maybe_colour, game.own.Purse?.gold];
  game.onEvent('Purse', ({ gold }, at) => gold + (at?.x ?? 0));
  game.onOwn('State', (state) => state?.kind === 'Fighting' && state.value.hits.length);
  game.on('enter', ({ kind, components }) => kind === EntityKind.CharacterComponent && components.Node?.class);
  const ground = game.mapLayers.get('ground', game.mapLayers.cellAt(game.position));
  game.onCell('street_lamps_along_the_main_roads', (cell, lamp) => lamp?.kind === 'Lit' && [cell.x, lamp.value]);
  // @ts-expect-error
  game.onCell('grund', () => {});
  // @ts-expect-error
  game.onCell('ground', (_, soil) => soil?.ore);
  // @ts-expect-error
  await game.reload({ gold: '1' });
  // @ts-expect-error
  await game.walk_.fast({ kind: 'Walking' });
  // @ts-expect-error
  game.onEvent('Scalars', () => {});
  // @ts-expect-error
  game.onOwn('Purse', (purse) => purse.gold);
  // @ts-expect-error
  game.own.Secret;
  return [values, ground?.wetness === 'Damp'];
}

// Each route finds its schema and encodes its request, and only then notices that there is no session.
const failures: unknown[] = [];
game.on('error', (error) => failures.push(error));
game.purse({ gold: 1 });
const calls = [
  game.walk_.fast({ kind: 'Idle' }), game.then_(), game.constructor_({ kind: 'Match' }), game.new({ gold: 1 }),
];
await Promise.all(calls.map((call) => call.catch((error) => failures.push(error))));
if (failures.filter((error) => error instanceof RefusedError && error.code === Code.Unavailable).length !== 5) {
  throw new Error(`unexpected outcomes: ${failures.join('; ')}`);
}
