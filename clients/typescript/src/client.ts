import { createBucket, type BucketProperties } from './admin/buckets.js';
import { Bucket } from './bucket.js';
import { isLoopback, parseNode } from './transport/address.js';
import { NodeList } from './transport/node-list.js';
import type { FileOptions, Logger, Platform } from './transport/platform.js';
import type { CallOptions } from './transport/request.js';
import { tokenSource, type TokenProvider } from './transport/token.js';
import { TIMEOUT_MS_MAX, Transport } from './transport/transport.js';
import { webPlatform } from './transport/web-platform.js';
import { checkNotEmpty, checkOptions, checkRange } from './util/checks.js';

export interface ClientOptions extends FileOptions {
  /** A bearer token, or a function that returns the current one. The function is called for each attempt. */
  token?: string | TokenProvider;
  /** Learn the other members and use them too. Turn it off behind a load balancer. Default: true. */
  discover?: boolean;
  /** Use this region's nodes unless all of them fail. Default: the nearest of the given nodes' regions. */
  region?: string;
  /**
   * With `discover`, send each request to a node that has its key, or to the members in turn if the user lacks the verb
   * `route`. Otherwise, stay with one node until it fails. Default: true, and false in browsers.
   */
  routing?: boolean;
  /** A call starts no attempt after this time. Default: 30,000. */
  timeoutMs?: number;
  /** How long one node gets before the next is tried. Default: 5,000. */
  attemptTimeoutMs?: number;
  /** Requests that run at once, besides watches, lock waits and lease renewals. Default: 100, and 6 in browsers. */
  maxConnections?: number;
  logger?: Logger;
}

const CLIENT_OPTIONS: (keyof ClientOptions)[] = [
  'token',
  'tokenFile',
  'caFile',
  'certFile',
  'keyFile',
  'discover',
  'region',
  'routing',
  'timeoutMs',
  'attemptTimeoutMs',
  'maxConnections',
  'logger',
];

/** The nodes of one cluster and the connections to them. Create one and share it; the first request connects. */
export class Client implements Disposable {
  readonly #transport: Transport;

  /**
   * @param nodes Each is "host", "host:port" or a URL, in an array or separated by commas. One without a scheme uses
   * TLS if a CA or certificate is given, or if a token would leave this machine.
   */
  constructor(nodes: string | readonly string[] = '127.0.0.1:7070', options: ClientOptions = {}) {
    checkOptions(options, CLIENT_OPTIONS);
    const { token, tokenFile, caFile, certFile, region, logger, discover = true } = options;
    if (token && tokenFile) throw new TypeError('token and tokenFile exclude each other');
    if (region && !discover) throw new TypeError('region needs discover');
    const addresses = typeof nodes === 'string' ? nodes.split(',') : nodes;
    if (!addresses.length) throw new TypeError('the first argument must name at least one node');
    const needsTls = (node: string) => Boolean(caFile || certFile || ((token || tokenFile) && !isLoopback(node)));
    const seeds = addresses.map((address) => parseNode(address.trim(), needsTls));
    const platform = new.target.createPlatform(options);
    this.#transport = new Transport(new NodeList(seeds), {
      platform,
      tokens: platform.tokenFile ?? tokenSource(token),
      logger,
      discover,
      region: region || undefined,
      routing: options.routing ?? platform.defaultRouting,
      timeoutMs: checkRange('timeoutMs', options.timeoutMs ?? 30_000, 1, TIMEOUT_MS_MAX),
      attemptTimeoutMs: checkRange('attemptTimeoutMs', options.attemptTimeoutMs ?? 5000, 1, 60_000),
      maxConnections: checkRange('maxConnections', options.maxConnections ?? platform.defaultMaxConnections, 1),
    });
  }

  /** @internal */
  protected static createPlatform(options: ClientOptions): Platform {
    return webPlatform(options);
  }

  /** The URLs of the given and the discovered nodes. Requests that are not routed go to the first. */
  get nodes(): string[] {
    return [...this.#transport.nodes.all];
  }

  /** Sends no request. `T` is the type of the bucket's JSON values, and is not checked at run time. */
  bucket<T = unknown>(name: string): Bucket<T> {
    return new Bucket({ transport: this.#transport, bucket: checkNotEmpty('the bucket', name) });
  }

  /** Creates the bucket unless it is configured. Fails with `bucket_exists` if it differs in one of `properties`. */
  async createBucket<T = unknown>(
    name: string,
    properties: BucketProperties = {},
    options: CallOptions = {},
  ): Promise<Bucket<T>> {
    const bucket = this.bucket<T>(name);
    await createBucket(this.#transport, name, properties, options);
    return bucket;
  }

  /** Ends the watches, lock waits and lease renewals, and closes the idle connections. The client remains usable. */
  close(): void {
    this.#transport.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
