// The part of a ring document that belongs to one region.

import type { RingDocument, RingNode } from '../api/types';
import { colours } from './paint';

/** The regions that have a ring, the first one first. Empty in a cluster without regions. */
export function regionsWithOwners(document: RingDocument): string[] {
  return (document.regions ?? []).filter(({ owners }) => owners.length > 0).map(({ name }) => name);
}

/** The document of a cluster that consists of this region alone. Without a region, it is unchanged. */
export function inRegion(document: RingDocument, name: string | undefined): RingDocument {
  if (!name) return document;
  const { owners = [], target } = document.regions?.find((region) => region.name === name) ?? {};
  return { ...document, nodes: document.nodes.filter(({ region }) => region === name), owners, target };
}

/** The CSS class of each node, by name. Every region's ring begins with the first color. */
export function nodeColours(nodes: RingNode[]): Map<string, string> {
  const counts = new Map<string | undefined, number>();
  return new Map(nodes.map(({ name, region }) => {
    const index = counts.get(region) ?? 0;
    counts.set(region, index + 1);
    return [name, `p-${index % colours}`];
  }));
}
