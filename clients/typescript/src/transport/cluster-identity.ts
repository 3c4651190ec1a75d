/** Whether a write has an ETag, a context or a lease, which mean something else in another cluster. */
export function isClusterBound({ ifMatch, context, lease }: Readonly<Record<string, unknown>>): boolean {
  return Boolean(ifMatch || context || lease);
}

/**
 * The cluster of the first seed that responded. It has no I/O. A client that follows its seeds to another cluster
 * replaces this object.
 */
export class ClusterIdentity {
  /** The buckets of this cluster that the client has created as strong ones, or found to be so. */
  readonly strongBuckets = new Set<string>();
  #id = '';

  /** CLUSTER.FOUNDING. Empty if it is not known yet. */
  get id(): string {
    return this.#id;
  }

  /** Takes the id in a response, and returns whether it is that of this cluster. */
  observe(seen: string, isSeed: boolean): boolean {
    if (isSeed) this.#id ||= seen;
    return seen === this.#id;
  }
}
