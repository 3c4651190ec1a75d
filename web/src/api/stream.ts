// One stream of events for all tabs of a browser.
//
// HTTP/1.1 allows six connections to one origin, so tabs may not have a stream each. The tab that holds a lock
// has it and passes on what comes; when that tab closes or is hidden for long, the lock goes to another.

import type { Message } from '../model/live';

const topics = 'overview,metrics,events';
const events = ['snapshot', 'patch', 'sample', 'fact', 'resync', 'bye'] as const;
const hidden_ms = 30_000;
const retry_ms = 15_000;

export interface Stream {
  /** Asks whoever has the stream for the whole state. */
  refresh(): void;
  close(): void;
}

/** Calls `take` with every message, wherever it came in. `whole` gives the state for tabs that come later. */
export function openStream(take: (message: Message) => void, whole: () => Message | null): Stream | null {
  // Without a lock (pages of another machine without TLS) tabs could not agree: they ask instead.
  if (!('locks' in navigator) || !('BroadcastChannel' in window) || !('EventSource' in window)) return null;

  const channel = new BroadcastChannel('ouro-events');
  let source: EventSource | null = null;
  let waiting: AbortController | null = null;
  let release: (() => void) | null = null;
  let timer = 0;

  const pass = (message: Message) => {
    channel.postMessage(message);
    take(message);
  };

  const listen = () => {
    source = new EventSource(new URL(`../v1/events?topics=${topics}`, location.href.replace(/[?#].*/, '')));
    for (const event of events)
      source.addEventListener(event, ({ data }) => pass({ event, data: JSON.parse(data || 'null') } as Message));
    // While it is CONNECTING the browser tries again by itself, with the id of the last event.
    source.onerror = () => {
      pass({ event: 'lost', data: null });
      if (source?.readyState === EventSource.CLOSED) again(retry_ms);
    };
  };

  const again = (after: number) => {
    source?.close();
    source = null;
    clearTimeout(timer);
    timer = window.setTimeout(() => release && listen(), after);
  };

  const join = () => {
    if (waiting) return;
    waiting = new AbortController();
    navigator.locks
      .request('ouro-events', { signal: waiting.signal }, () => new Promise<void>((done) => {
        release = done;
        listen();
      }))
      .catch(() => {}); // given up while waiting
  };

  const leave = () => {
    clearTimeout(timer);
    source?.close();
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
      leave();
      channel.close();
      document.removeEventListener('visibilitychange', changed);
    },
  };
}
