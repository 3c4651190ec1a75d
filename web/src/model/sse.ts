// A parser for server-sent events as nodes send them. EventSource is of no use: it cannot send a token.

export interface ServerEvent {
  event: string;
  data: string;
  /** The last ID that the stream has named. */
  id: string;
}

/** Returns a function that takes the stream's text in pieces of any size and returns the completed events. */
export function eventParser(): (piece: string) => ServerEvent[] {
  let rest = '';
  let event = '';
  let id = '';
  let data: string[] = [];
  return (piece) => {
    const lines = (rest + piece).split(/\r?\n/);
    rest = lines.pop()!;
    const events: ServerEvent[] = [];
    for (const line of lines) {
      const [, name, value] = /^([^:]*):? ?(.*)$/s.exec(line)!;
      if (name === 'event') event = value;
      if (name === 'data') data.push(value);
      if (name === 'id') id = value;
      if (line) continue;
      if (event || data.length) events.push({ event: event || 'message', data: data.join('\n'), id });
      [event, data] = ['', []];
    }
    return events;
  };
}
