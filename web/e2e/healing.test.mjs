// A newcomer watches the cluster heal, without changing a setting of the view.

import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { Demo, openBrowser, seriousBarriers } from './cluster.mjs';
import { Healing } from './healing.mjs';

let demo, browser, page, story;

before(async () => {
  [demo, browser] = await Promise.all([Demo.start(), openBrowser()]);
  page = await browser.newPage({ viewport: { width: 1366, height: 768 } });
  story = new Healing(demo, page);
  await story.open();
});
after(async () => {
  await browser?.close();
  await demo?.end();
});

it('hints collect on the arcs of a killed node, and drain when it starts', async () => {
  await story.collectHints([200]);
  demo.revive('n2');
  await story.isHealed();
});

it('a located key shows its hint and its stale copy, which a read repairs', async () => {
  await story.makeStaleCopy();
  assert.deepEqual(await seriousBarriers(page), []);
  await story.readAllReplicas();
  await story.isHealed();
});

it('a running join is named, with its progress', async (t) => {
  const { node, commit } = await story.stageJoin();
  // So little data could move between two reports.
  node.kill('SIGSTOP');
  t.after(() => node.kill('SIGKILL'));
  await commit();
  await story.shows('.facts', /n4 is joining: \d+ of \d+ arcs moved/);
  assert.match(story.run('top', '--count', 1), /^n4 is joining: \d+ of \d+ arcs moved$/m);
});
