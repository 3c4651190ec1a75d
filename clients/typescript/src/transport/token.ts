// The bearer token of a client.

export type TokenProvider = () => string | Promise<string>;

export interface TokenSource {
  /** The token if it never changes, which saves each request a timer. */
  readonly constant?: string;
  /** Empty if there is none. */
  current(): Promise<string>;
  /** The token to try after a 401, if it differs from `rejected`. */
  alternativeTo(rejected: string): Promise<string>;
  noteAccepted?(token: string): void;
}

/** The error does not quote the token, as that of fetch would. */
export function checkToken(text: string): string {
  const token = text.trim();
  if (!/^[!-~]{0,24576}$/.test(token)) throw new TypeError('a token is one word of at most 24,576 ASCII characters');
  return token;
}

export function tokenSource(token: string | TokenProvider = ''): TokenSource {
  const constant = typeof token === 'function' ? undefined : checkToken(token);
  const current = async () => checkToken(typeof token === 'function' ? await token() : token);
  return { constant, current, alternativeTo: current };
}
