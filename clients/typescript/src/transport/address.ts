// The addresses of nodes. Within the library a node is its origin, such as "http://db1:7070".

const DEFAULT_PORT = '7070';

export function isLoopback(node: string): boolean {
  return /^(localhost|127(\.\d+){3}|\[::1\])$/.test(new URL(node).hostname);
}

export function usesTls(node: string): boolean {
  return node.startsWith('https:');
}

/** False for a member that would downgrade TLS, and for the loopback address of another machine. */
export function isSafeMember(source: string, member: string): boolean {
  return (usesTls(member) || !usesTls(source)) && (isLoopback(source) || !isLoopback(member));
}

/** The origin of a URL, or of "host" or "host:port". For those two, `needsTls` chooses the scheme. */
export function parseNode(text: string, needsTls: (plainOrigin: string) => boolean = () => false): string {
  if (text.includes('@')) throw new TypeError("a node's address cannot contain credentials");
  const hasScheme = text.includes('://');
  const authority = /:\d+\/?$/.test(text) ? text : `${text}:${DEFAULT_PORT}`;
  const plain = hasScheme ? text : `http://${authority}`;
  if (!/^https?:\/\/[^\s/\\?#]+\/?$/.test(plain) || !URL.canParse(plain) || new URL(plain).port === '0') {
    throw new TypeError(`invalid node "${text}": use host:port, http://host:port or https://host:port`);
  }
  return new URL(!hasScheme && needsTls(plain) ? `https://${authority}` : plain).origin;
}
