import { describe, expect, it } from 'vitest';
import { bytes, duration, listed, micros, plural, rate, unknown, version } from '../src/model/format';
import { nice } from '../src/parts/Chart';

describe('numbers', () => {
  it('that are not known are not zero', () => {
    for (const format of [bytes, duration, micros, rate]) {
      expect(format(undefined)).toBe(unknown);
      expect(format(0)).not.toBe(unknown);
    }
  });
  it('have a unit that keeps them short', () => {
    expect([0, 1, 1023, 1024, 41_234, 1 << 20, 5e11, 2 ** 50].map(bytes)).toEqual(['0 bytes', '1 byte', '1023 bytes', '1.0 KiB', '40.3 KiB', '1.0 MiB', '465.7 GiB', '1024.0 TiB']);
    expect([905, 1400, 5_200, 120_000, 2_500_000].map(micros)).toEqual(['0.9 ms', '1.4 ms', '5.2 ms', '120.0 ms', '2500.0 ms']);
    expect([0, 1, 20, 43, 99].map(micros)).toEqual(['0.0 ms', '0.001 ms', '0.02 ms', '0.04 ms', '0.1 ms']);
    expect([0.2, 41.4, 90, 3700, 90_000].map(duration)).toEqual(['< 1 s', '41 s', '1 min 30 s', '1 h 1 min', '1 d 1 h']);
  });
});

it('a version tells who wrote it, in which run', () => {
  expect(version('00000003000000010000000000000012')).toBe('3.1.18');
});

it('words follow their number', () => {
  expect([plural(1, 'hint'), plural(1200, 'hint')]).toEqual(['1 hint', '1,200 hints']);
  expect([listed([]), listed(['n1']), listed(['n1', 'n2', 'n3'])]).toEqual(['', 'n1', 'n1, n2 and n3']);
});

it('the scale of a chart ends at a round number above its values', () => {
  expect([0, 3, 10, 11, 0.04, 730].map(nice)).toEqual([1, 5, 10, 20, 0.05, 1000]);
});
