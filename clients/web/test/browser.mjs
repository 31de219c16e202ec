// A real browser for tests. It needs playwright-core (`NODE_PATH` or `MARCHLAND_PLAYWRIGHT` may name its folder) and
// Chromium (`MARCHLAND_CHROMIUM` may name it). Without them the test fails, and prints what is missing.

import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

/**
 * @param {string} why
 * @returns {never}
 */
function missing(why) {
  console.error(`cannot run this test: ${why}`);
  process.exit(1);
}

function playwright() {
  const require = createRequire(import.meta.url);
  const folders = (process.env.NODE_PATH ?? '').split(':').map((path) => join(path, 'playwright-core'));
  for (const place of [process.env.MARCHLAND_PLAYWRIGHT, 'playwright-core', ...folders].filter(Boolean)) {
    try {
      return require(place);
    } catch {
      // The next one.
    }
  }
  return missing('playwright-core is not installed');
}

/** Answers the page's question by keyboard. A pointer that stayed there would hold the next button under it. */
export const answer = (page, label) =>
  page.locator('dialog').getByRole('button', { name: label, disabled: false }).press('Enter');

/** Opens the page, which ends any session that it had without a goodbye, and enters the world by name. */
export async function enter(page, name) {
  await page.goto(process.env.MARCHLAND_PLAY_URL);
  await page.fill('#name', name);
  await page.keyboard.press('Enter');
}

/** A browser without a window. */
export function launch() {
  const { chromium } = playwright();
  const known = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];
  const executablePath = [process.env.MARCHLAND_CHROMIUM, ...known].find((path) => path && existsSync(path));
  if (!executablePath) missing('Chromium is not installed');
  return chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });
}
