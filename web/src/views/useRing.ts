// The ring for views that users without `monitor` may open.

import type { RingDocument } from '../api/types';
import { useAsked } from '../parts/asked';
import { may } from '../session';
import { ring } from '../state';

/** The page follows the ring only for users who may monitor the cluster. For others it is fetched once. */
export function useRing(): RingDocument | null {
  const fetched = useAsked<RingDocument>(may('monitor') ? null : '/v1/ring').data;
  return ring.value ?? fetched;
}
