// The ring: a clock with sixteen hours, for the first digit of a token is its hour. Replica 1 is the outermost band.

import { useRef } from 'preact/hooks';
import type { ComponentChildren } from 'preact';
import { at, bands, curve, polar, runs, sector } from '../model/geometry';
import type { Pieces } from '../model/pieces';
import type { ArcState } from '../model/ring';
import { useSteps } from './steps';

export interface RingProps {
  pieces: Pieces;
  arcs: number;
  n: number;
  states: ArcState[];
  label: string;
  /** The arc that is looked at, and the nodes met on the walk from it. */
  arc?: number | null;
  met?: { name: string; steps: number }[];
  /** The colours of its replicas. */
  paints?: string[];
  /** Where a key lies, 0 to 1. */
  hand?: number | null;
  /** Arcs to point out, such as those that move. */
  marked?: boolean[];
  /** The number of pending hints, by arc. */
  hints?: number[];
  onHover?: (arc: number | null) => void;
  onPick?: (arc: number) => void;
  /** What the arc is, for people who do not see it. */
  describe?: (arc: number) => string;
  /** Around the arc that was chosen. */
  zoom?: number;
  chosen?: number | null;
  children?: ComponentChildren;
}

const digits = '0123456789ABCDEF';
const outside = 102.4;
const reach = 128;

function Dial({ hidden }: { hidden: number }) {
  const ticks = Array.from({ length: 64 }, (_, i) => {
    const [a, b] = [at(i / 64, i % 4 ? 106 : 105), at(i / 64, 108)];
    return `M${a.x} ${a.y}L${b.x} ${b.y}`;
  });
  return (
    <g class="dial" aria-hidden="true">
      <path d={ticks.join('')} />
      {[...digits].map((digit, i) => {
        const { x, y } = at(i / 16, 114.5);
        const near = Math.abs(((i / 16 - hidden + 1.5) % 1) - 0.5) < 0.05;
        return near ? null : <text key={digit} x={x} y={y} dy="0.36em">{digit}</text>;
      })}
    </g>
  );
}

/** Thin lines between the arcs, as long as they can be told apart. */
function gaps(arcs: number, n: number): string {
  if (arcs > 512) return '';
  const inner = bands(n)[n - 1].inner;
  return Array.from({ length: arcs }, (_, i) => {
    const [a, b] = [at(i / arcs, inner), at(i / arcs, 100)];
    return `M${a.x} ${a.y}L${b.x} ${b.y}`;
  }).join('');
}

/** Trouble is told by place and form too: a line outside the bands, a thick one where no quorum is left. */
function Trouble({ states }: { states: ArcState[] }) {
  const paths = { quorum: '', unavailable: '', full: '' };
  for (const [first, end, state] of runs(states))
    if (state !== 'full') paths[state] += sector(first / states.length, end / states.length, outside, outside + (state === 'quorum' ? 0.9 : 2.4));
  return (
    <>
      <path class="at-quorum" d={paths.quorum} />
      <path class="at-none" d={paths.unavailable} />
    </>
  );
}

/** A bar inside each arc. The scale is logarithmic and fixed, so that bars grow and shrink with their hints. */
function HintBars({ hints, inner }: { hints: number[]; inner: number }) {
  const length = (count: number) => Math.min(16, 1.8 * Math.log2(1 + count));
  const bars = hints.map((count, arc) => (count ? sector(arc / hints.length, (arc + 0.8) / hints.length, inner - length(count), inner) : ''));
  return <path class="p-hints" d={bars.join('')} />;
}

function Hatching({ state }: { state: 'behind' | 'rebuilding' }) {
  return (
    <pattern id={`hatch-${state}`} class={`p-${state}`} width="2.4" height="2.4" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
      <rect class="p-dim" width="2.4" height="2.4" />
      <rect width="2.4" height="1.4" />
    </pattern>
  );
}

/** The arc that is looked at, wide enough to see its colours. */
function Lens({ arc, arcs, n, paints, zoom }: { arc: number; arcs: number; n: number; paints: string[]; zoom: number }) {
  const half = Math.max(0.5 / arcs, 0.006 / zoom);
  const middle = (arc + 0.5) / arcs;
  return (
    <g class="looked-at">
      {bands(n).map(({ inner, outer }, replica) => (
        <path key={replica} class={paints[replica] ?? 'p-dim'} d={sector(middle - half, middle + half, inner - 0.5, outer + 0.5)} />
      ))}
    </g>
  );
}

/** Turns at least so far apart that labels fit, around where they were. */
export function spread(turns: number[], least = 0.03): number[] {
  const apart: number[] = [];
  for (const turn of turns) apart.push(Math.max(turn, (apart[apart.length - 1] ?? -9) + least));
  const over = apart[apart.length - 1] - turns[turns.length - 1];
  return apart.map((turn) => turn - over / 2);
}

/** From the arc clockwise to each node that the walk met first, named where there is room. */
function Walk({ arc, arcs, met }: { arc: number; arcs: number; met: { name: string; steps: number }[] }) {
  const middle = (arc + 0.5) / arcs;
  const last = Math.max(0, ...met.map(({ steps }) => steps));
  const labels = spread(met.map(({ steps }) => middle + steps / arcs));
  return (
    <g class="walk" aria-hidden="true">
      {last > 0 && <path d={curve(middle, middle + last / arcs, 104)} />}
      {met.map(({ name, steps }, i) => {
        const turn = middle + steps / arcs;
        const [dot, to, text] = [at(turn, 104), at(labels[i], 110.5), at(labels[i], 115.5)];
        return (
          <g key={name}>
            <path d={`M${dot.x} ${dot.y}L${to.x} ${to.y}`} />
            <circle cx={dot.x} cy={dot.y} r="1.3" />
            <text x={text.x} y={text.y} dy="0.36em">{name.length < 5 ? name : i + 1}</text>
          </g>
        );
      })}
    </g>
  );
}

export function Ring(props: RingProps) {
  const { arcs, n, arc = null, zoom = 1 } = props;
  const svg = useRef<SVGSVGElement>(null);
  const inner = bands(n)[n - 1].inner;

  const arcAt = (event: PointerEvent): number | null => {
    const matrix = svg.current?.getScreenCTM()?.inverse();
    if (!matrix) return null;
    const point = new DOMPoint(event.clientX, event.clientY).matrixTransform(matrix);
    const { turn, radius } = polar(point);
    return radius < inner - 3 || radius > 112 ? null : Math.floor(turn * arcs) % arcs;
  };

  const key = useSteps(arc, arcs, props.onPick);

  const half = reach / zoom;
  const focus = at(((props.chosen ?? 0) + 0.5) / arcs, 80);
  const box = `${focus.x * (1 - 1 / zoom) - half} ${focus.y * (1 - 1 / zoom) - half} ${2 * half} ${2 * half}`;
  const interactive = props.onPick && {
    tabindex: 0,
    role: 'slider' as const,
    'aria-valuemin': 0,
    'aria-valuemax': arcs - 1,
    'aria-valuenow': arc ?? 0,
    'aria-valuetext': arc === null ? 'nothing selected' : props.describe?.(arc),
    onKeyDown: key,
    onPointerMove: (event: PointerEvent) => props.onHover?.(arcAt(event)),
    onPointerLeave: () => props.onHover?.(null),
    onClick: (event: MouseEvent) => {
      const picked = arcAt(event as PointerEvent);
      if (picked !== null) props.onPick!(picked);
    },
  };
  const hand = props.hand == null ? null : [at(props.hand, inner - 20), at(props.hand, inner - 3)];
  return (
    <svg ref={svg} class="ring" viewBox={box} role="img" aria-label={props.label} style={{ '--zoom': String(zoom) }} {...interactive}>
      <Hatching state="behind" />
      <Hatching state="rebuilding" />
      <Dial hidden={arc !== null && props.met ? (arc + 0.5) / arcs : NaN} />
      <g class="bands">
        {[...props.pieces].map(([paint, path]) => <path key={paint} class={paint} d={path} />)}
      </g>
      <path class="gaps" d={gaps(arcs, n)} />
      {props.hints?.some(Boolean) && <HintBars hints={props.hints} inner={inner - 1.6} />}
      {props.marked && <path class="marked" d={runs(props.marked).filter(([, , on]) => on).map(([a, b]) => sector(a / arcs, b / arcs, inner - 3.4, inner - 1.2)).join('')} />}
      <Trouble states={props.states} />
      {arc !== null && <Lens arc={arc} arcs={arcs} n={n} paints={props.paints ?? []} zoom={zoom} />}
      {arc !== null && props.met && <Walk arc={arc} arcs={arcs} met={props.met} />}
      {hand && <path class="hand" d={`M${hand[0].x} ${hand[0].y}L${hand[1].x} ${hand[1].y}`} />}
      {props.children}
    </svg>
  );
}
