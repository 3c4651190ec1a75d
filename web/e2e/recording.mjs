// Records the README's picture: real nodes that heal, as an animated WebP. Needs img2webp (Debian's package webp).

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Demo, openBrowser } from './cluster.mjs';
import { Healing } from './healing.mjs';

const target = new URL('../../docs/images/healing.webp', import.meta.url).pathname;
const [demo, browser] = await Promise.all([Demo.start(), openBrowser()]);
const page = await browser.newPage({ viewport: { width: 1366, height: 768 }, colorScheme: 'light' });
const frames = [];

function showCaption(text) {
  const caption = (globalThis.caption ??= document.body.appendChild(document.createElement('p')));
  caption.style.cssText = 'position: fixed; right: 32px; bottom: 0; width: 400px; padding: 18px 16px; font-size: 22px; background: var(--ink); color: var(--ground)';
  caption.textContent = text;
}

async function shoot(caption) {
  await page.evaluate(showCaption, caption);
  const path = join(demo.folder, `${Date.now()}.png`);
  await page.screenshot({ path });
  frames.push({ path, ms: frames.at(-1)?.caption === caption ? 1100 : 2200, caption });
}

/** The ring follows the counts within one refresh. */
const settleAndShoot = (caption) => sleep(1800).then(() => shoot(caption));

/** Keeps up to `kept` evenly spaced frames of the time during which the page shows `text`. */
async function follow(text, caption, kept) {
  const first = frames.length;
  for (const end = Date.now() + 300_000; Date.now() < end && (await page.locator('.facts').innerText()).includes(text);) {
    await shoot(caption);
    await sleep(1000);
  }
  const taken = frames.splice(first);
  frames.push(...taken.filter((_, at) => at % Math.ceil(taken.length / kept) === 0));
}

try {
  const story = new Healing(demo, page, settleAndShoot);
  await story.open();
  await story.collectHints([200, 2000, 30_000]);
  demo.run(['demo', 'start', 'n2', '--dir', join(demo.folder, 'demo')]);
  await story.shows('h1', /catching up|fully replicated/);
  await follow('for n2', 'Start n2, and the hints drain', 5);
  await story.isHealed('n2 has caught up');
  await story.makeStaleCopy();
  await story.readAllReplicas();
  await (await story.stageJoin()).commit();
  await story.shows('.facts', 'n4 is joining');
  await follow('n4 is joining', 'A fourth node joins', 3);
  await story.isHealed('It owns a quarter of the ring');
  execFileSync('img2webp', ['-loop', '0', '-kmax', '0', '-lossy', '-q', '55', ...frames.flatMap(({ path, ms }) => ['-d', `${ms}`, path]), '-o', target]);
} finally {
  await browser.close();
  await demo.end();
}
