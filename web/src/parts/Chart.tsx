// Lines over time. All charts of a page share one cursor, so that causes can be seen beside effects.

import { signal } from '@preact/signals';
import { timeTicks } from '../model/axis';
import { bytes, clock, micros, unknown } from '../model/format';

export interface Line {
  label: string;
  paint: string;
  values: (number | null)[];
}

interface Props {
  title: string;
  times: number[];
  lines: Line[];
  format: (value: number | null | undefined) => string;
  /** What happened, at its time. */
  marks?: { at: number; text: string }[];
  height?: number;
}

const cursor = signal<number | null>(null);
const width = 600;

/** The next of 1, 2, 5, 10, 20 ... */
export function nice(value: number): number {
  if (!(value > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map((step) => step * power).find((step) => step >= value * 0.999)!;
}

/** A line that is broken where nothing is known. */
export function trace(times: number[], values: (number | null)[], x: (time: number) => number, y: (value: number) => number): string {
  let path = '';
  let pen = false;
  values.forEach((value, i) => {
    const gap = i > 0 && times[i] - times[i - 1] > 15_000;
    if (value !== null) path += `${pen && !gap ? 'L' : 'M'}${x(times[i]).toFixed(1)} ${y(value).toFixed(1)}`;
    pen = value !== null;
  });
  return path;
}

export function Chart({ title, times, lines, format, marks = [], height = 120 }: Props) {
  const [first, last] = [times[0] ?? 0, times[times.length - 1] ?? 1];
  const span = Math.max(last - first, 1);
  const highest = Math.max(0, ...lines.flatMap((line) => line.values.map((value) => value ?? 0)));
  const unit = format === bytes ? 1024 ** Math.floor(Math.log2(Math.max(highest, 1)) / 10) : 1;
  const top = format === micros && !highest ? 1000 : nice(highest / unit) * unit;
  const ticks = times.length ? timeTicks(first, last) : [];
  const x = (time: number) => ((time - first) / span) * width;
  const y = (value: number) => height - (value / top) * (height - 4);

  const pointed = cursor.value;
  const moment = pointed === null ? times.length - 1 : times.findIndex((time) => time >= pointed);
  const at = moment < 0 ? times.length - 1 : moment;
  const near = pointed === null ? undefined : marks.find((mark) => Math.abs(mark.at - pointed) < span / 60);
  const move = (event: PointerEvent) => {
    const box = (event.currentTarget as Element).getBoundingClientRect();
    cursor.value = first + ((event.clientX - box.left) / box.width) * span;
  };
  const summary = lines.map((line) => `${line.label} ${format(line.values[times.length - 1])}`).join(', ');
  return (
    <figure class="chart">
      <figcaption>
        <b>{title}</b>
        <time>{near?.text ?? (times.length ? clock(times[at]) : unknown)}</time>
        <div>
          {lines.map((line) => (
            <span key={line.label} class={line.paint}><i />{line.label} <output>{format(line.values[at])}</output></span>
          ))}
        </div>
      </figcaption>
      <span class="scale" aria-hidden="true">{format(top)}</span>
      <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" style={{ height: `${height}px` }} role="img" aria-label={`${title}: ${summary}`} onPointerMove={move} onPointerLeave={() => (cursor.value = null)}>
        <path class="grid" d={[0, 0.5, 1].map((share) => `M0 ${y(top * share)}H${width}`).join('')} />
        <path class="grid" d={ticks.map((tick) => `M${x(tick.at)} ${y(top)}V${height}`).join('')} />
        {marks.filter((mark) => mark.at >= first).map((mark) => <path key={mark.at + mark.text} class="mark" d={`M${x(mark.at)} 0V${height}`} />)}
        {lines.map((line) => <path key={line.label} class={`line ${line.paint}`} d={trace(times, line.values, x, y)} />)}
        {pointed !== null && pointed >= first && <path class="cursor" d={`M${x(pointed)} 0V${height}`} />}
      </svg>
      <div class="axis" aria-hidden="true">
        {ticks.map(({ at: time, label }) => <span key={time} style={{ '--share': (x(time) / width).toFixed(4) }}>{label}</span>)}
      </div>
    </figure>
  );
}
