// Records the README's picture: real nodes that heal, as an animated WebP. Needs img2webp (Debian's package webp).

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Demo, openBrowser } from './cluster.mjs';
import { Healing } from './healing.mjs';

const target = new URL('../../docs/images/healing.webp', import.meta.url).pathname;
const [demo, browser] = await Promise.all([Demo.start(), openBrowser()]);
const page = await browser.newPage({ viewport: { width: 1200, height: 700 }, colorScheme: 'light' });
const frames = [];

function showCaption(text) {
  const caption = (globalThis.caption ??= document.body.appendChild(document.createElement('p')));
  caption.style.cssText = 'position: fixed; right: 32px; bottom: 18px; width: 400px; padding: 10px 16px; font-size: 20px; background: var(--ink); color: var(--ground)';
  caption.textContent = text;
}

async function shoot(caption) {
  await page.evaluate(showCaption, caption);
  const path = join(demo.folder, `${frames.length}.png`);
  await page.screenshot({ path });
  frames.push({ path, ms: frames.at(-1)?.caption === caption ? 1100 : 2200, caption });
}

/** The ring follows the counts within one refresh. */
const settleAndShoot = (caption) => sleep(1800).then(() => shoot(caption));

/** A few frames of work in progress, for as long as the page shows `text`. */
async function follow(story, text, caption) {
  await story.shows('.facts', text);
  for (let frame = 0; frame < 3 && (await page.locator('.facts').innerText()).includes(text); ++frame) {
    await shoot(caption);
    await sleep(1500);
  }
}

try {
  const story = new Healing(demo, page, settleAndShoot);
  await story.open();
  await story.collectHints([200, 2000, 30_000]);
  demo.run(['demo', 'start', 'n2', '--dir', join(demo.folder, 'demo')]);
  await follow(story, 'draining', 'Start n2, and the hints drain');
  await story.isHealed('n2 has caught up');
  await story.makeStaleCopy();
  await story.readAllReplicas();
  await (await story.stageJoin()).commit();
  await follow(story, 'n4 is joining', 'A fourth node joins');
  await story.isHealed('It owns a quarter of the ring');
  execFileSync('img2webp', ['-loop', '0', '-kmax', '0', '-lossy', '-q', '55', ...frames.flatMap(({ path, ms }) => ['-d', `${ms}`, path]), '-o', target]);
} finally {
  await browser.close();
  await demo.end();
}
