// The ticks of a chart's time axis.

export interface Tick {
  at: number;
  label: string;
}

const steps_s = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14_400];
const ticks_max = 5;

/** Round local times from `first` to `last`, which are in milliseconds since 1970. */
export function timeTicks(first: number, last: number): Tick[] {
  const seconds = steps_s.find((step) => (last - first) / 1000 / step < ticks_max);
  if (!seconds || last <= first) return [];
  const step = seconds * 1000;
  const offset = new Date(first).getTimezoneOffset() * 60_000;
  const ticks: Tick[] = [];
  for (let at = Math.ceil((first - offset) / step) * step + offset; at <= last; at += step)
    ticks.push({ at, label: new Date(at).toLocaleTimeString('en-GB', { timeStyle: seconds < 60 ? 'medium' : 'short' }) });
  return ticks;
}
