// A browser's tab with the console, and what its tests do there. It needs axe-core in NODE_PATH.

import { createRequire } from 'node:module';
import { join } from 'node:path';

const pictures = process.env.MARCHLAND_PICTURES;
const SIZES = { laptop: { width: 1280, height: 800 }, phone: { width: 375, height: 740 } };
const axe = createRequire(import.meta.url)('axe-core').source;

export async function consoleTab(browser, origin, options) {
  const page = await browser.newPage({ viewport: SIZES.laptop, ...options });
  const problems = [];
  page.on('pageerror', (error) => problems.push(error.stack));
  page.on('request', (it) => new URL(it.url()).hostname === '127.0.0.1' || problems.push(`it loads ${it.url()}`));

  await page.addInitScript(() => {
    window.queuedViews = 0;
    window.navigation?.addEventListener('navigate', ({ hashChange }) => (window.queuedViews += Number(hashChange)));
    addEventListener('hashchange', () => window.queuedViews--);
  });

  const shows = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
  const press = (name, within = 'main') => page.locator(within).getByRole('button', { name, exact: true }).click();
  const fill = (label, text) => page.getByLabel(label).last().fill(text);
  const buttons = () => page.locator('main button').allInnerTexts();

  /** If only the fragment changes, `goto` can return while the page still has the last view and ticket. */
  async function visit(url) {
    await page.goto(url);
    await page.waitForFunction(() => window.queuedViews <= 0);
  }

  async function open(path) {
    await visit(`${origin}/#/${path}`);
    await page.waitForFunction((it) => document.title.toLowerCase().startsWith(it), path.split(/[/?]/)[0]);
    await page.locator('.loading').first().waitFor({ state: 'detached' });
  }

  async function confirm(verb, reason) {
    await fill('Reason', reason);
    await press(verb, 'dialog');
    await page.locator('dialog').waitFor({ state: 'hidden' });
  }

  /** Checks the current view for accessibility, overflow and markup that came from a name. */
  async function inspect(name) {
    if (!await page.evaluate('"axe" in window')) await page.evaluate(axe);
    const more = pictures ? [['phone', 'light'], ['laptop', 'dark']] : [];
    for (const [size, colorScheme] of [['phone', 'dark'], ...more, ['laptop', 'light']]) {
      await page.setViewportSize(SIZES[size]);
      await page.emulateMedia({ colorScheme });
      const found = await page.evaluate(async () => {
        const { violations } = await window.axe.run({ resultTypes: ['violations'] });
        const cut = [...document.querySelectorAll('html, header, footer, main, dialog, .card, td, dd')]
          .filter((it) => it.scrollWidth > it.clientWidth + 1);
        return [
          ...violations.map((it) => `${it.impact} ${it.id}: ${it.nodes[0].html}`),
          ...cut.map((it) => `${it.tagName} overflows: ${it.textContent.slice(0, 60)}`),
          ...[...document.querySelectorAll('img[src=x]')].map(() => 'a name became markup'),
          ...(document.body.outerHTML.match(/[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g) ?? [])
            .map((it) => `the control character ${escape(it)} is in the page`),
        ];
      });
      problems.push(...found.map((it) => `${name}, ${size}, ${colorScheme}: ${it}`));
      const fullPage = !await page.isVisible('dialog');
      if (pictures) await page.screenshot({ path: join(pictures, `${name}-${size}-${colorScheme}.png`), fullPage });
    }
  }

  return { page, problems, shows, press, fill, buttons, visit, open, confirm, inspect };
}
