import { hasCode } from '../errors.js';
import type { ClusterIdentity } from '../transport/cluster-identity.js';
import type { Reply } from '../transport/reply.js';
import type { Request } from '../transport/request.js';
import type { Transport } from '../transport/transport.js';

/** The bucket that an operation addresses, and the lock that guards its writes, if any. */
export interface Target {
  readonly transport: Transport;
  readonly bucket: string;
  readonly fence?: Fence;
  /** The only cluster that it may write to. */
  readonly cluster?: ClusterIdentity;
}

export interface Fence {
  readonly lock: string;
  readonly token: string;
  readonly cluster: ClusterIdentity;
  onRejected(): void;
}

/** Sends a request that carries the target's fence, and tells the lock if the fence is rejected. */
export async function sendFenced({ transport, fence }: Target, request: Request): Promise<Reply> {
  try {
    return await transport.send(fence ? { ...request, cluster: fence.cluster } : request);
  } catch (error) {
    if (hasCode(error, 'fenced')) fence?.onRejected();
    throw error;
  }
}
