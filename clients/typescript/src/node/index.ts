// The package's exports in Node.js, where a client controls its connections and can read files.

import { Client as WebClient, type ClientOptions } from '../client.js';
import type { Platform } from '../transport/platform.js';
import { SocketPool } from './socket-pool.js';
import { TlsFiles } from './tls-files.js';
import { TokenFile } from './token-file.js';

export * from '../index.js';

export class Client extends WebClient {
  /** @internal */
  protected static override createPlatform(options: ClientOptions): Platform {
    const tls = new TlsFiles(options, options.logger);
    return {
      defaultMaxConnections: 100,
      defaultRouting: true,
      tokenFile: options.tokenFile ? new TokenFile(options.tokenFile, options.logger) : undefined,
      createPool: (node, idleMax) => new SocketPool(node, tls, idleMax),
    };
  }
}
