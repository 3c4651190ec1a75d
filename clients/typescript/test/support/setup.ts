// Starts the three nodes that the tests share. Tests that harm a node start their own.

import type { TestProject } from 'vitest/node';
import { Client } from '../../src/node/index.js';
import { Cluster } from './cluster.js';

declare module 'vitest' {
  interface ProvidedContext {
    nodes: string[];
  }
}

/** Creates a watched bucket of each kind, named after it, and waits until every node knows them. */
export async function createBuckets(nodes: string[]): Promise<void> {
  for (const node of nodes) {
    using client = new Client(node, { discover: false });
    for (const type of ['document', 'counter', 'set'] as const) await client.createBucket(type, { type, watch: true });
    for (const conflict of ['siblings', 'lww', 'strong'] as const) {
      await client.createBucket(conflict, { conflict, watch: true });
    }
    await client.bucket('strong').get('ready');
  }
}

export default async function setup(project: TestProject): Promise<() => Promise<void>> {
  const cluster = await Cluster.start();
  try {
    await createBuckets(cluster.nodes);
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  project.provide('nodes', cluster.nodes);
  return () => cluster.stop();
}
