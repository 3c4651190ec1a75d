import { X509Certificate } from 'node:crypto';
import { resolve } from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { FileOptions, Logger } from '../transport/platform.js';
import { readSmallFile } from './files.js';

/** The TLS settings that a client's files currently hold. The constructor throws if they are unusable. */
export class TlsFiles {
  readonly #paths: (string | undefined)[];
  readonly #logger: Logger | undefined;
  #contents: (string | undefined)[] = [];
  #context: SecureContext | undefined;

  constructor({ caFile, certFile, keyFile }: FileOptions, logger?: Logger) {
    if (keyFile && !certFile) throw new TypeError('keyFile needs a certFile');
    this.#paths = [caFile, certFile, keyFile || certFile].map((path) => (path ? resolve(path) : undefined));
    this.#logger = logger;
    this.#load();
  }

  /** Undefined without files. While a renewal is half done, it returns the previous context. */
  current(): SecureContext | undefined {
    try {
      this.#load();
    } catch (error) {
      this.#logger?.warn(`keeping the previous TLS files: ${String(error)}`);
    }
    return this.#context;
  }

  #load(): void {
    const contents = this.#paths.map((path) => path && readSmallFile(path));
    if (contents.every((text, i) => text === this.#contents[i])) return;
    const [ca, cert, key] = contents;
    if (ca) new X509Certificate(ca); // throws for a malformed CA, which createSecureContext ignores
    this.#context = createSecureContext({ ca, cert, key });
    this.#contents = contents;
  }
}
