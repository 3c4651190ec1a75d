// The warning for a response with Ouro-Missed.

import type { JSX } from 'preact';
import { Sign } from './basic';

/** `nodes` is the header's value. Shows nothing without one. */
export function Missed({ what, nodes }: { what: 'Keys' | 'Members'; nodes: string | undefined }): JSX.Element | null {
  return nodes ? <p><Sign mood="warning">{what} may be missing, because their only copies may be on {nodes}.</Sign></p> : null;
}
