import { resolve } from 'node:path';
import type { Logger } from '../transport/platform.js';
import { checkToken, type TokenSource } from '../transport/token.js';
import { readSmallFile } from './files.js';

/** Reads its file for each request, because neither a timestamp nor an inode shows every change. */
export class TokenFile implements TokenSource {
  readonly #path: string;
  readonly #logger: Logger | undefined;
  #latest: string;
  #accepted: string;
  #unusable = false;

  constructor(path: string, logger?: Logger) {
    this.#path = resolve(path);
    this.#logger = logger;
    this.#latest = this.#accepted = checkToken(readSmallFile(this.#path));
  }

  /** While the file is missing or holds no token, the one that it held before. */
  async current(): Promise<string> {
    try {
      this.#latest = checkToken(readSmallFile(this.#path));
      this.#unusable = false;
    } catch (error) {
      if (!this.#unusable) this.#logger?.warn(`keeping the previous token: ${String(error)}`);
      this.#unusable = true;
    }
    return this.#latest;
  }

  /** A newer token, or else the last accepted one: the file may be half written, or its token not yet known. */
  async alternativeTo(rejected: string): Promise<string> {
    const latest = await this.current();
    return latest === rejected ? this.#accepted : latest;
  }

  noteAccepted(token: string): void {
    this.#accepted = token;
  }
}
