// A walker and a watcher with the JavaScript client. `players.gd` does the same in Godot.

import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../web/index.js';

/** Returns what the watcher drew, and the walker's corrections while it only walked and after each action. */
export async function play(plan, pair) {
  const [walker, watcher] = pair.map(({ name, token, edge }) =>
    new Client({ name, signIn: async () => ({ token, edges: [edge] }) }));
  await Promise.all([walker.enter(), watcher.enter()]);
  const [pictures, corrections] = [[], []];
  const walk = async (ms, isWatched) => {
    const before = walker.statistics.corrections;
    for (const end = performance.now() + ms; performance.now() < end; await sleep(16)) {
      const angle = performance.now() * plan.radiansPerMs;
      walker.walk({ x: Math.cos(angle), y: Math.sin(angle) });
      if (!isWatched) continue;
      const { x, y } = watcher.entities.get(walker.id).position;
      pictures.push([performance.now(), x, y, watcher.statistics.interpolationMs]);
    }
    return walker.statistics.corrections - before;
  };
  await walk(plan.warmUpMs, false);
  corrections.push(await walk(plan.watchMs, true));
  for (const { code, body } of plan.actions) {
    const [count] = await Promise.all([walk(plan.actionMs, false), walker.act(code, Uint8Array.from(body))]);
    corrections.push(count);
  }
  walker.leave();
  watcher.leave();
  return { pictures, corrections };
}
