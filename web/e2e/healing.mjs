// The story of the tutorial, on the Ring view of three nodes. A test runs its steps, and so does the README's recording.

import assert from 'node:assert/strict';
import { until } from './cluster.mjs';

const timeout = 90_000;

export class Healing {
  /** `look(caption)` is awaited whenever the page shows something new. */
  constructor(demo, page, look = async () => {}) {
    Object.assign(this, { demo, page, look });
  }

  shows = (selector, text) => this.page.locator(selector).filter({ hasText: text }).first().waitFor({ timeout });
  draws = (selector, state = 'attached') => this.page.locator(`svg.ring ${selector}`).first().waitFor({ state, timeout });
  run = (...words) => this.demo.ouro(...words, '--node', this.demo.nodes[0]);

  async isHealed(caption) {
    await this.shows('h1', 'All 256 arcs are available and fully replicated.');
    await this.shows('.facts', 'No pending hints');
    await this.draws('path:is(.p-hints, .p-behind, .p-down)', 'detached');
    await this.look(caption);
  }

  async open() {
    this.run('put', 'cities', 'lisbon', 'sunny');
    await this.page.goto(`${this.demo.nodes[0]}/ui/#/ring`);
    await this.isHealed('Three nodes store every key');
  }

  /** Writes until there are as many keys as each of `totals` in turn. */
  async collectHints(totals) {
    this.demo.kill('n2');
    await this.shows('h1', 'All 256 arcs are available. n2 is down.');
    await this.draws('.p-down');
    await this.look('Kill n2');
    let written = 0;
    for (const total of totals) {
      while (written < total) {
        const ops = Array.from({ length: Math.min(200, total - written) }, () => ({ op: 'put', bucket: 'visits', key: `${written++}`, value: 'x'.repeat(1000) }));
        const { results } = await (await this.demo.ask('/v1/batch', { method: 'POST', body: JSON.stringify({ ops }) })).json();
        assert.deepEqual(results.filter(({ status }) => status >= 300), []);
      }
      await this.shows('.facts', `${total.toLocaleString('en-US')} hints for n2`);
      await this.draws('.p-hints');
      await this.look('Writes continue, and hints collect');
    }
  }

  /** A restarted node would forget that anti-entropy is paused, so this one is frozen. */
  async makeStaleCopy() {
    for (const work of ['hints', 'repair']) this.run(work, 'pause');
    this.demo.control('freeze', 'n2');
    this.run('put', 'cities', 'lisbon', 'windy');
    this.demo.control('thaw', 'n2');
    await this.page.getByRole('search').getByRole('textbox').fill('cities/lisbon');
    await this.page.keyboard.press('Enter');
    await this.shows('.side tr', /^n2stale/);
    await this.shows('.side', /n[13] keeps a hint for n2/);
    await this.shows('h1', 'n2 is catching up on 1 arc');
    await this.shows('.facts', 'delivery is paused');
    await this.draws('path.p-behind');
    assert.deepEqual((await this.page.locator('.walk text').allTextContents()).sort(), ['n1', 'n2', 'n3']);
    await this.look('With repair paused, a copy stays stale');
  }

  async readAllReplicas() {
    await this.page.getByRole('button', { name: 'Read all replicas' }).click();
    await this.shows('.side', 'The copy on n2 is repaired.');
    await this.shows('.side tr', /^n2current/);
    await this.shows('.facts', /[1-9]\d* read repair/);
    await this.look('A read of all replicas repairs it');
    for (const work of ['hints', 'repair']) this.run(work, 'resume');
    await this.page.getByRole('link', { name: 'Ring', exact: true }).click();
  }

  /** Starts n4. Returns its process, and a function that commits its join. */
  async stageJoin() {
    const { demo } = this;
    const node = demo.run(['serve', '--join', `127.0.0.1:${demo.port + 3}`, '--name', 'n4', '--http-port', demo.spare, '--peer-port', demo.spare + 1, '--data-dir', `${demo.folder}/n4`]);
    await until(async () => (await fetch(`http://127.0.0.1:${demo.spare}/readyz`)).ok, 'n4 is ready', 60);
    const post = (path, body) => demo.ask(path, { method: 'POST', body: JSON.stringify(body) });
    const commit = async () => (await post('/v1/cluster/commit', { plan: (await (await post('/v1/cluster/plan', {})).json()).hash })).ok;
    return { node, commit: () => until(commit, 'the join is committed') };
  }
}
