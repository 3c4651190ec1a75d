// What belongs to which region: parts of the ring, nodes, replicas and writes.

import type { Bucket, Overview, RingDocument, RingNode } from '../api/types';
import { unknown, version } from './format';
import { classesOf, defaultMode, paintNodes } from './paint';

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

/** The region of the node that serves the page. */
export function ownRegion(overview: Overview | null): string | undefined {
  return overview?.nodes.find(({ name }) => name === overview.self)?.region;
}

/** A bucket's replica count: "3" without regions, and otherwise by region, such as "eu:3". */
export function replicasOf(bucket: Bucket, document: RingDocument | null): string {
  if (bucket.regions) return bucket.regions;
  if (bucket.default_regions) return `${bucket.default_regions} (default)`;
  if (bucket.n === undefined) return unknown;
  const first = document?.regions?.find((region) => region.first);
  return first ? `${first.name}:${bucket.n}` : String(bucket.n);
}

/** The node that coordinated a write, such as "n4 in us". The ETag begins with its id. A former member has no name. */
export function writerOf(etag: string, nodes: RingNode[]): string {
  const node = etag.length === 32 ? nodes.find(({ id }) => id === parseInt(etag.slice(0, 8), 16)) : undefined;
  if (!node) return version(etag);
  return node.region ? `${node.name} in ${node.region}` : node.name;
}

/** The CSS class of each node, by name. Every region's ring begins with the first color. */
export function nodeColours(nodes: RingNode[]): Map<string, string> {
  return new Map([...new Set(nodes.map(({ region }) => region))].flatMap((region) => {
    const members = nodes.filter((node) => node.region === region);
    const zones = members.map(({ zone }) => zone);
    const classes = classesOf(paintNodes(defaultMode(zones), { nodes: members.map(({ name }) => name), zones }));
    return members.map(({ name }, node) => [name, classes(0, node)] as const);
  }));
}
