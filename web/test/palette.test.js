// @vitest-environment node
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const css = readFileSync(new URL('../src/style/ring.css', import.meta.url), 'utf8');
const palette = [...css.matchAll(/^\.p-\d+ \{ --p: light-dark\(#(\w+), #(\w+)\)/gm)];

/** The hue of an sRGB colour, in degrees. */
function hue(hex) {
  const [r, g, b] = hex.match(/../g).map((part) => parseInt(part, 16));
  return (Math.atan2(Math.sqrt(3) * (g - b), 2 * r - g - b) * 180) / Math.PI;
}

const apart = (a, b) => Math.abs(((hue(a) - hue(b) + 540) % 360) - 180);

// Fading keeps the hue, so two shades of one hue look alike in different bands of the ring.
it.each([['light', 1], ['dark', 2]])('nodes of a small cluster differ in hue (%s)', (_, theme) => {
  const colours = palette.map((match) => match[theme]);
  const closest = (count) => Math.min(...colours.slice(0, count).flatMap((a, i) => colours.slice(0, i).map((b) => apart(a, b))));
  expect(colours).toHaveLength(12);
  expect(closest(4)).toBeGreaterThan(60);
  expect(closest(8)).toBeGreaterThan(20);
});

it('no node has the hue of a warning or an error', () => {
  const alarming = (colour) => ['dc9a00', 'b3321f'].some((alarm) => apart(colour, alarm) < 30);
  expect(palette.flatMap((match) => match.slice(1)).filter(alarming)).toEqual([]);
});
