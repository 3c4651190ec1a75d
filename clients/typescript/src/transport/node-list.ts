import { isLoopback, usesTls } from './address.js';

export interface Member {
  readonly node: string;
  readonly region: string;
  readonly reachable: boolean;
}

function sortedBy(nodes: Iterable<string>, rank: (node: string) => number): string[] {
  return Array.from(nodes, (node) => ({ node, rank: rank(node) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ node }) => node);
}

/**
 * The nodes that a client knows, in the order in which it tries them. It has no I/O.
 *
 * Requests stay with one node until it fails. They leave the home region only after all of its nodes have failed in
 * a row, and return once a discovery finds one of them reachable.
 */
export class NodeList {
  readonly #seeds: readonly string[];
  #nodes: readonly string[];
  #homeRegion: string | undefined;
  #home = new Set<string>();
  /** The nodes of the home region that have not failed since the last success there. */
  #untried = new Set<string>();

  constructor(seeds: readonly string[], region?: string) {
    this.#nodes = this.#seeds = sortedBy(new Set(seeds), Math.random); // spreads clients over the nodes
    this.#homeRegion = region;
  }

  get all(): readonly string[] {
    return this.#nodes;
  }

  /** The home region, if the last discovery found no usable node in it. */
  get unreachableRegion(): string | undefined {
    return this.#home.size === 0 ? this.#homeRegion : undefined;
  }

  pick(excluded: ReadonlySet<string>): string | undefined {
    return this.#nodes.find((node) => !excluded.has(node));
  }

  reportFailure(failed: string): void {
    this.#untried.delete(failed);
    this.#nodes = sortedBy(this.#nodes, (node) => (this.#untried.has(node) ? 0 : node === failed ? 2 : 1));
  }

  reportSuccess(node: string): void {
    if (this.#home.has(node) && this.#untried.size < this.#home.size) this.#untried = new Set(this.#home);
  }

  /** Replaces the discovered nodes. Skips those that would downgrade TLS, and another machine's loopback. */
  setMembers(source: string, members: readonly Member[]): void {
    const usable = members.filter(
      ({ node }) => (usesTls(node) || !usesTls(source)) && (isLoopback(source) || !isLoopback(node)),
    );
    this.#homeRegion ??= members.find(({ node }) => node === source)?.region;
    const home = usable.filter(({ region, reachable }) => reachable && region === this.#homeRegion);
    this.#home = new Set(home.map(({ node }) => node));
    this.#untried = new Set(this.#home);

    const known = new Set([...this.#seeds, ...usable.map(({ node }) => node)]);
    const keptThenNew = new Set([...this.#nodes.filter((node) => known.has(node)), ...sortedBy(known, Math.random)]);
    this.#nodes = sortedBy(keptThenNew, (node) => (this.#home.has(node) ? 0 : 1));
  }
}
