// Walking along the arcs with the keyboard.

import { useRef } from 'preact/hooks';

/** A handler of keys that picks the next arc. Keys may come faster than the picture is drawn. */
export function useSteps(arc: number | null, arcs: number, onPick?: (arc: number) => void): (event: KeyboardEvent) => void {
  const now = useRef(arc);
  now.current = arc;
  return (event) => {
    const by = { ArrowRight: 1, ArrowUp: 1, ArrowLeft: -1, ArrowDown: -1, PageUp: Math.ceil(arcs / 16), PageDown: -Math.ceil(arcs / 16) }[event.key];
    const to = { Home: 0, End: arcs - 1 }[event.key];
    if (!by && to === undefined) return;
    event.preventDefault();
    now.current = to ?? (now.current === null ? 0 : (now.current + by! + arcs) % arcs);
    onPick?.(now.current);
  };
}
