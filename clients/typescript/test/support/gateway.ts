// Servers with CORS rules of their own.

import type { RequestListener } from 'node:http';
import { refuse, respond, serve } from './helpers.js';

const ALLOWED_HEADER =
  /^(authorization|content-type|idempotency-key|if-.*|prefer|ouro-(retry|context|lease|ttl|type|meta-.*))$/;

/** Whether the rules for a path allow Ouro-Cluster. */
type AllowsHeader = (path: string) => boolean;

/** Like serve(), for pages of any origin that send the client's headers, except perhaps Ouro-Cluster. */
export function serveWithCors(allowsHeader: AllowsHeader, listener: RequestListener): Promise<string> {
  return serve((request, response) => {
    response.setHeader('Access-Control-Allow-Origin', '*').setHeader('Access-Control-Expose-Headers', '*');
    if (request.method !== 'OPTIONS') {
      for (const name of ['origin', 'sec-fetch-site']) delete request.headers[name];
      return listener(request, response);
    }
    const allowed = (request.headers['access-control-request-headers'] ?? '')
      .split(',')
      .filter((name) => ALLOWED_HEADER.test(name) || (name === 'ouro-cluster' && allowsHeader(request.url!)));
    response.setHeader('Access-Control-Allow-Methods', '*').setHeader('Access-Control-Allow-Headers', allowed.join());
    response.end();
  });
}

export interface FakeNodeOptions {
  allowsHeader: AllowsHeader;
}

/** Serves its ring and accepts writes. Its cluster can change without a failed request, as behind a proxy. */
export class FakeNode {
  url = '';
  cluster = 'own';
  isOverloaded = false;
  /** What a gateway does with a lookup instead of passing it on. */
  dropsLookups: 'close' | 'ignore' | undefined;
  lookups = 0;
  /** The cluster of each accepted write. */
  readonly writes: string[] = [];

  static async start({ allowsHeader }: FakeNodeOptions, members: FakeNode[] = []): Promise<FakeNode> {
    const node = new FakeNode();
    const ring = { founding: '1', nodes: members.map(({ url }) => ({ http: url })) };
    node.url = await serveWithCors(allowsHeader, (request, response) => {
      if (node.dropsLookups && request.url === '/v1/ring') {
        node.lookups++;
        return void (node.dropsLookups === 'close' && response.destroy());
      }
      const named = request.headers['ouro-cluster'];
      if (named && named !== `${node.cluster}.1`) return refuse(421, 'wrong_cluster')(request, response);
      if (node.isOverloaded) return refuse(503, 'overloaded')(request, response);
      if (request.method === 'PUT') node.writes.push(node.cluster);
      else node.lookups++;
      respond(200, { cluster: node.cluster, ...ring })(request, response);
    });
    return node;
  }
}
