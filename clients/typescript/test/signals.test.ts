import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { anySignal, sleep } from '../src/util/signals.js';

test('waits share one listener, and the last removes it so that a combined signal can be collected', async () => {
  const signal = anySignal(new AbortController().signal, undefined);
  const waits = [sleep(0, signal), sleep(0, signal)];
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  await Promise.all(waits);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('an abort ends the remaining waits, also after the signal has had none', async () => {
  const controller = new AbortController();
  const signal = anySignal(controller.signal);
  await sleep(0, signal);
  const waits = [sleep(Infinity, signal), sleep(Infinity, signal)];
  await sleep(0, signal);
  controller.abort();
  expect(await Promise.all(waits)).toEqual([undefined, undefined]);
});
