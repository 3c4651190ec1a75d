// The cluster as one node describes it in /v1/ring.

import { parseNode } from './address.js';
import type { ResponseHeaders } from './platform.js';
import { required, type HttpResponse } from './reply.js';

export const TOPOLOGY_PATH = '/v1/ring';
/** For a proxy that blocks that path. It names no bucket, but a node checks Ouro-Cluster first. */
export const CLUSTER_PROBE_PATH = '/v1/kv/';

export interface RingJson {
  cluster?: string;
  founding?: string;
  nodes: { http: string; name: string; region?: string; reachable?: boolean; arcs?: number }[];
}

export interface Member {
  readonly node: string;
  readonly name: string;
  readonly region: string;
  readonly reachable: boolean;
  readonly ownsData: boolean;
}

export interface Topology {
  readonly members: readonly Member[];
  readonly hasRegions: boolean;
  /** The address that responded; it may be a load balancer's. */
  readonly source: string;
  readonly roundTripMs: number;
  /** Of the node that responded. */
  readonly region?: string;
  readonly readOnly: boolean;
  /** The client may read routing tables. */
  readonly mayRoute: boolean;
}

/** The cluster's id, as in the header Ouro-Cluster. */
export function clusterOf({ cluster, founding }: RingJson): string {
  return `${required(cluster)}.${required(founding)}`;
}

export function isReadOnly(headers: ResponseHeaders): boolean {
  return headers.get('Ouro-Access') === 'read';
}

export function topologyOf(ring: RingJson, response: Pick<HttpResponse, 'node' | 'headers' | 'sentAt'>): Topology {
  const members = ring.nodes.map(({ http, name, region = 'default', reachable = true, arcs = 0 }) => ({
    node: parseNode(http),
    name,
    region,
    reachable,
    ownsData: arcs > 0,
  }));
  return {
    members,
    hasRegions: members.some(({ region }) => region !== members[0]?.region),
    source: response.node,
    roundTripMs: performance.now() - response.sentAt,
    region: response.headers.get('Ouro-Region') ?? undefined,
    readOnly: isReadOnly(response.headers),
    mayRoute: response.headers.get('Ouro-Routes') === 'allowed',
  };
}
