import type { Logger } from './platform.js';

const COUNT_MAX = 100;
const LENGTH_MAX = 1000;

function decode(header: string): string {
  try {
    return decodeURIComponent(header);
  } catch {
    return header; // it names something that is not UTF-8
  }
}

/** Passes on each distinct Ouro-Warning once, up to a limit. */
export class Warnings {
  readonly #seen = new Set<string>();

  report(header: string | null, logger: Logger | undefined): void {
    if (!header || this.#seen.size > COUNT_MAX) return;
    const text = decode(header).slice(0, LENGTH_MAX);
    if (this.#seen.has(text)) return;
    this.#seen.add(text);
    const line = this.#seen.size > COUNT_MAX ? 'further warnings are not shown' : text.replace(/\p{Cc}/gu, '?');
    try {
      if (logger) logger.warn(line);
      else console.warn(`ouro: ${line}`);
    } catch {
      // The request was executed, so a logger that throws must not make it look failed.
    }
  }
}
