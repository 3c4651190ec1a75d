// Who holds what: one row for each node, one column for each arc. Readable where a ring of 100 nodes is not.

import { useRef } from 'preact/hooks';
import { runs } from '../model/geometry';
import type { Pieces } from '../model/pieces';
import type { ArcState } from '../model/ring';
import { useSteps } from './steps';

interface Props {
  pieces: Pieces;
  names: string[];
  /** Shown after the name of each node. */
  notes: string[];
  states: ArcState[];
  arc: number | null;
  /** Who keeps the arc that is looked at. */
  list: number[];
  onHover: (arc: number | null) => void;
  onPick: (arc: number) => void;
  describe: (arc: number) => string;
}

export function Matrix({ pieces, names, notes, states, arc, list, onHover, onPick, describe }: Props) {
  const svg = useRef<SVGSVGElement>(null);
  const arcs = states.length;
  const arcAt = (event: MouseEvent) => {
    const box = svg.current!.getBoundingClientRect();
    const column = Math.floor(((event.clientX - box.left) / box.width) * arcs);
    return Math.min(arcs - 1, Math.max(0, column));
  };
  const key = useSteps(arc, arcs, onPick);
  const trouble = runs(states).filter(([, , state]) => state !== 'full');
  const row = Math.max(7, Math.min(34, 500 / names.length));
  return (
    <div class="rows" style={{ '--row': `${row}px` }}>
      <ol class="row-names" aria-hidden="true">{names.map((name, node) => <li key={name} class={list.includes(node) ? 'on' : ''}>{name} <span>{notes[node]}</span></li>)}</ol>
      <svg
        ref={svg}
        viewBox={`0 -0.5 ${arcs} ${names.length + 0.5}`}
        preserveAspectRatio="none"
        style={{ height: `${row * (names.length + 0.5)}px` }}
        tabindex={0}
        role="slider"
        aria-label="Arcs by node"
        aria-valuemin={0}
        aria-valuemax={arcs - 1}
        aria-valuenow={arc ?? 0}
        aria-valuetext={arc === null ? 'no arc selected' : describe(arc)}
        onKeyDown={key}
        onPointerMove={(event) => onHover(arcAt(event))}
        onPointerLeave={() => onHover(null)}
        onClick={(event) => onPick(arcAt(event))}
      >
        {[...pieces].map(([paint, path]) => <path key={paint} class={paint} d={path} />)}
        {trouble.map(([first, end, state]) => (
          <rect key={first} class={state === 'quorum' ? 'at-quorum' : 'at-none'} x={first} width={end - first} y={state === 'quorum' ? -0.25 : -0.45} height={state === 'quorum' ? 0.12 : 0.35} />
        ))}
        {arc !== null && <rect class="looked-at" x={arc} y={-0.5} width={1} height={names.length + 0.5} />}
        {arc !== null && list.map((node) => <rect key={node} class="held" x={arc - arcs / 200} y={node} width={1 + arcs / 100} height={1} />)}
      </svg>
      <ol class="row-hours" aria-hidden="true">{[...'0123456789ABCDEF'].map((digit) => <li key={digit}>{digit}</li>)}</ol>
    </div>
  );
}
