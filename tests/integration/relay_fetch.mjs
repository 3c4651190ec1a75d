// Sends the requests of ordinary_clients_test.py with fetch(). See Relay there for the protocol.
import { createInterface } from 'node:readline';

for await (const line of createInterface({ input: process.stdin })) {
  const { method, url, headers, body, until } = JSON.parse(line);
  const response = await fetch(url, { method, headers, body, signal: AbortSignal.timeout(60_000) });
  let text = '';
  for await (const piece of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += piece;
    if (until && new RegExp(until).test(text)) break;
  }
  console.log(JSON.stringify({ status: response.status, headers: Object.fromEntries(response.headers), text }));
}
process.exit();
