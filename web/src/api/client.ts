// Requests to the node that served the page.

/** What a node answered instead of what was asked for (application/problem+json). */
export class Problem extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    detail: string,
    readonly retryable = false,
    readonly indeterminate = false,
  ) {
    super(detail);
  }

  /** The node is older than the page's view, or was built without it. */
  get absent(): boolean {
    return this.code === 'no_such_route' || this.code === 'method_not_allowed' || this.status === 501;
  }
}

/** No answer at all: the node is gone, or the network is. */
export const noAnswer = (error: unknown) =>
  new Problem(0, 'no_answer', `the node is not responding (${error instanceof Error ? error.message : error})`, true);

export type Transport = (path: string, init?: RequestInit) => Promise<Response>;

/** The page is at <prefix>/ui/, the interface at <prefix>/v1. */
const root = new URL('..', location.href.replace(/[?#].*/, ''));

const overNetwork: Transport = (path, init) => fetch(new URL(path.slice(1), root), { cache: 'no-store', ...init });

let transport = overNetwork;

/** For fixtures: answers without a node. */
export function answerWith(other: Transport): void {
  transport = other;
}

/** Any answer, also one that says no. Throws Problem when there is none within 15 s. */
export async function send(path: string, init: RequestInit = {}): Promise<Response> {
  try {
    return await transport(path, { signal: AbortSignal.timeout(15_000), ...init });
  } catch (error) {
    throw noAnswer(error);
  }
}

export async function problemOf(response: Response): Promise<Problem> {
  const body = await response.json().catch(() => ({}));
  const detail = body.detail ?? `the node returned ${response.status} ${response.statusText}`;
  return new Problem(response.status, body.code ?? 'unknown', detail, body.retryable, body.indeterminate);
}

async function json<T>(response: Response): Promise<T> {
  if (!response.ok) throw await problemOf(response);
  return response.json();
}

export const get = async <T>(path: string): Promise<T> => json<T>(await send(path));

export async function post<T>(path: string, body: unknown = {}): Promise<T> {
  const headers = { 'Content-Type': 'application/json' };
  return json<T>(await send(path, { method: 'POST', headers, body: JSON.stringify(body) }));
}

export const put = async <T>(path: string, body: unknown): Promise<T> =>
  json<T>(await send(path, { method: 'PUT', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) }));

/** The path of a key: slashes stay, so that addresses look as people write them. */
export function keyPath(prefix: string, bucket: string, key: string): string {
  return `${prefix}/${encodeURIComponent(bucket)}/${key.split('/').map(encodeURIComponent).join('/')}`;
}
