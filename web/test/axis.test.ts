import { expect, it } from 'vitest';
import { timeTicks } from '../src/model/axis';

const start = new Date(2026, 0, 5, 9, 58, 47).getTime();
const labels = (seconds: number) => timeTicks(start, start + seconds * 1000).map(({ label }) => label);

it('a time axis has a few round local times', () => {
  expect(labels(60)).toEqual(['09:59:00', '09:59:15', '09:59:30', '09:59:45']);
  expect(labels(590)).toEqual(['10:00', '10:02', '10:04', '10:06', '10:08']);
  expect(labels(6 * 3600)).toEqual(['10:00', '12:00', '14:00']);
});

it('a single moment and a jump of the clock have no axis', () => {
  expect([labels(0), labels(1e9)]).toEqual([[], []]);
});
