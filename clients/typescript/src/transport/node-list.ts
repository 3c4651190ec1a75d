import { isSafeMember } from './address.js';

function sortedBy(nodes: Iterable<string>, rank: (node: string) => number): string[] {
  return Array.from(nodes, (node) => ({ node, rank: rank(node) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ node }) => node);
}

/**
 * The nodes that a client knows, in the order in which it tries them. It has no I/O.
 *
 * Retries and requests that are not routed stay with one node until it fails. They leave the preferred nodes only
 * after all of these have failed in a row, and return once a discovery finds one of them reachable.
 */
export class NodeList {
  /** In the order in which they were given. */
  readonly seeds: readonly string[];
  #nodes: readonly string[];
  #preferred = new Set<string>();
  /** The preferred nodes that have not failed since the last success on one of them. */
  #untried = new Set<string>();

  constructor(seeds: readonly string[]) {
    this.seeds = [...new Set(seeds)];
    this.#nodes = sortedBy(this.seeds, Math.random); // spreads clients over the nodes
  }

  get all(): readonly string[] {
    return this.#nodes;
  }

  get hasLeftPreferred(): boolean {
    return this.#preferred.size > 0 && !this.#preferred.has(this.#nodes[0]!);
  }

  /**
   * The first node on which the call has failed least often, and a preferred one while such a one is in use. The order
   * alone is not enough: in a partition, calls that need the other side keep changing it back.
   */
  pick(excluded: ReadonlySet<string>, failedOn: readonly string[] = []): string | undefined {
    const inUse = this.#nodes.find((node) => !excluded.has(node));
    if (inUse === undefined || !failedOn.includes(inUse)) return inUse;
    const nodes = this.#nodes.filter(
      (node) => !excluded.has(node) && (this.#preferred.has(node) || !this.#preferred.has(inUse)),
    );
    return sortedBy(nodes, (node) => failedOn.filter((each) => each === node).length)[0];
  }

  reportFailure(failed: string): void {
    this.#untried.delete(failed);
    this.#nodes = sortedBy(this.#nodes, (node) => (this.#untried.has(node) ? 0 : node === failed ? 2 : 1));
  }

  reportSuccess(node: string): void {
    if (this.#untried.size === this.#preferred.size) return;
    if (this.#preferred.has(node)) this.#untried = new Set(this.#preferred);
  }

  /** Replaces the discovered nodes with the safe ones of `members`. */
  setMembers(source: string, members: readonly string[]): void {
    const known = new Set([...this.seeds, ...members.filter((node) => isSafeMember(source, node))]);
    this.#nodes = [...new Set([...this.#nodes.filter((node) => known.has(node)), ...sortedBy(known, Math.random)])];
  }

  /** Replaces the preferred nodes, and moves them to the front. */
  prefer(nodes: readonly string[]): void {
    this.#preferred = new Set(nodes);
    this.#untried = new Set(nodes);
    this.#nodes = sortedBy(this.#nodes, (node) => (this.#preferred.has(node) ? 0 : 1));
  }
}
