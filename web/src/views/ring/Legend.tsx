// The meaning of a ring's colors. Pressing an entry dims all others.

import type { JSX } from 'preact';
import { colours, type Paint } from '../../model/paint';

interface Props {
  paint: Paint;
  /** The entry that is shown alone, or -1. */
  only: number;
  onOnly: (entry: number) => void;
  /** The nodes that are drawn hollow. */
  down: string[];
  /** What else the picture shows, each drawn with the class `p-MARK`. */
  marks: string[];
}

export function Legend({ paint, only, onOnly, down, marks }: Props): JSX.Element {
  const entries = paint.legend.map((entry, at) => ({ ...entry, at, hollow: down.includes(entry.label) }));
  entries.sort((a, b) => Number(b.hollow) - Number(a.hollow));
  const explained = entries.some((entry) => entry.hollow || entry.paint === 'p-down');
  return (
    <ul class={paint.scale ? 'legend scale' : 'legend'} aria-label={paint.scale ? 'Legend, upper bounds' : 'Legend'}>
      {entries.map(({ at, label, hollow, paint: color }) => (
        <li key={at}>
          <button type="button" aria-pressed={only === at} onClick={() => onOnly(only === at ? -1 : at)}><i class={`swatch ${hollow ? 'p-down' : color}`} />{label}{hollow && ' (down)'}</button>
        </li>
      ))}
      {!paint.scale && marks.filter((mark) => mark !== 'down' || !explained).map((mark) => <li key={mark}><i class={`swatch p-${mark}`} />{mark}</li>)}
      {entries.length > colours && <li>Colors repeat: press an entry to see it alone.</li>}
    </ul>
  );
}
