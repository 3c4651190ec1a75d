// Numbers and times as people read them. Nothing that is not known is shown as 0.

export const unknown = '–';

export function count(value: number | null | undefined): string {
  return value == null ? unknown : Math.round(value).toLocaleString('en-US');
}

const units = ['KiB', 'MiB', 'GiB', 'TiB'];

/** In binary units, like the command line. */
export function bytes(value: number | null | undefined): string {
  if (value == null) return unknown;
  if (value < 1024) return Math.round(value) === 1 ? '1 byte' : `${Math.round(value)} bytes`;
  let unit = 0;
  for (value /= 1024; value >= 1024 && unit < units.length - 1; ++unit) value /= 1024;
  return `${value.toFixed(1)} ${units[unit]}`;
}

export function rate(value: number | null | undefined): string {
  if (value == null) return unknown;
  return value > 0 && value < 9.95 ? value.toFixed(1) : count(value);
}

/** In milliseconds with one decimal, like the command line. Below 0.1 ms, one significant digit. */
export function micros(value: number | null | undefined): string {
  if (value == null) return unknown;
  const ms = Math.round(value) / 1000;
  return `${ms > 0 && ms < 0.1 ? ms.toPrecision(1) : ms.toFixed(1)} ms`;
}

export function duration(seconds: number | null | undefined): string {
  if (seconds == null) return unknown;
  if (seconds < 1) return '< 1 s';
  if (seconds < 60) return `${Math.round(seconds)} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ${Math.round(seconds % 60)} s`;
  if (seconds < 86400) return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`;
  return `${Math.floor(seconds / 86400)} d ${Math.floor((seconds % 86400) / 3600)} h`;
}

export function percent(share: number | null | undefined): string {
  return share == null ? unknown : `${(share * 100).toFixed(1)} %`;
}

/** A version as "node.run.number", which is how its etag is made. */
export function version(etag: string): string {
  const parts = etag.match(/^(.{8})(.{8})(.{16})$/);
  return parts ? parts.slice(1).map((part) => parseInt(part, 16)).join('.') : etag.slice(-8);
}

/** The time of day where the reader is, with the date if it is another day's. Before 2000 no clock was set. */
export function clock(time: string | number | null | undefined): string {
  const date = new Date(time ?? NaN);
  if (!(date.getFullYear() >= 2000)) return unknown;
  const today = Math.abs(Date.now() - date.getTime()) < 20 * 3_600_000;
  return today ? date.toLocaleTimeString('en-GB') : date.toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short' });
}

export function plural(value: number, one: string, many = `${one}s`): string {
  return `${count(value)} ${value === 1 ? one : many}`;
}

/** A liveness state as the page names it. The API says "dead" for a node that is down. */
export const stateName = (state: string): string => (state === 'dead' ? 'down' : state);

/** "n1, n2 and n3" */
export function listed(names: string[]): string {
  if (names.length < 2) return names.join('');
  return `${names.slice(0, -1).join(', ')} and ${names[names.length - 1]}`;
}
