// One stream of events for all tabs of a browser.
//
// HTTP/1.1 allows six connections to one origin, so tabs may not have a stream each. The tab that holds a lock
// has it and passes on what comes; when that tab closes or is hidden for long, the lock goes to another.

import type { Message } from '../model/live';
import { eventParser } from '../model/sse';
import { send } from './client';

const topics = 'overview,metrics,events';
const events = ['snapshot', 'patch', 'sample', 'fact', 'resync', 'bye'];
const hidden_ms = 30_000;
const reconnect_ms = 2000;
const retry_ms = 15_000;

export interface Stream {
  /** Asks whoever has the stream for the whole state. */
  refresh(): void;
  close(): void;
}

/** Passes on the node's events, and reconnects after the last one, until `signal` aborts. */
async function listen(pass: (message: Message) => void, signal: AbortSignal): Promise<void> {
  for (let last = ''; !signal.aborted; ) {
    let refused = false;
    try {
      const response = await send(`/v1/events?topics=${topics}`, { signal, headers: { Accept: 'text/event-stream', ...(last && { 'Last-Event-ID': last }) } });
      refused = !response.ok;
      const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
      const parse = eventParser();
      for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
        for (const { event, data, id } of parse(piece.value)) {
          last = id || last;
          refused ||= event === 'error';
          if (events.includes(event)) pass({ event, data: JSON.parse(data || 'null') } as Message);
        }
      }
    } catch {
      // A broken connection is handled like one that ended.
    }
    if (signal.aborted) return;
    pass({ event: 'lost', data: null });
    await new Promise((done) => setTimeout(done, refused ? retry_ms : reconnect_ms));
  }
}

/** Calls `take` with every message, wherever it came in. `whole` gives the state for tabs that come later.
 * Only tabs with the same `credential`, which is not a secret, share a stream. */
export function openStream(credential: string, take: (message: Message) => void, whole: () => Message | null): Stream | null {
  // Without a lock (pages of another machine without TLS) tabs could not agree: they ask instead.
  if (!('locks' in navigator) || !('BroadcastChannel' in window)) return null;

  const name = `ouro-events-${credential}`;
  const channel = new BroadcastChannel(name);
  let source: AbortController | null = null;
  let waiting: AbortController | null = null;
  let release: (() => void) | null = null;

  const pass = (message: Message) => {
    channel.postMessage(message);
    take(message);
  };

  const join = () => {
    if (waiting) return;
    waiting = new AbortController();
    navigator.locks
      .request(name, { signal: waiting.signal }, () => new Promise<void>((done) => {
        release = done;
        source = new AbortController();
        void listen(pass, source.signal);
      }))
      .catch(() => {}); // given up while waiting
  };

  const leave = () => {
    source?.abort();
    source = null;
    if (release) release();
    else waiting?.abort();
    release = waiting = null;
  };

  let hidden = 0;
  const changed = () => {
    clearTimeout(hidden);
    if (document.hidden) hidden = window.setTimeout(leave, hidden_ms);
    else join();
  };

  channel.onmessage = ({ data }) => {
    if (data !== 'state?') return take(data);
    const message = source && whole();
    if (message) channel.postMessage(message);
  };
  document.addEventListener('visibilitychange', changed);
  changed();
  return {
    refresh: () => channel.postMessage('state?'),
    close: () => {
      clearTimeout(hidden);
      leave();
      channel.close();
      document.removeEventListener('visibilitychange', changed);
    },
  };
}
