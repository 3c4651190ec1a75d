/** The longest TTL that a node accepts. */
const TTL_SECONDS_MAX = 100 * 365 * 86_400;

/** A lifetime as a TTL, rounded up. Applications write "forever" as a huge lifetime, which becomes no expiry. */
export function ttlSecondsOf(lifetimeMs: number): number {
  const seconds = Math.max(Math.ceil(lifetimeMs / 1000), 1);
  return seconds > TTL_SECONDS_MAX ? 0 : seconds;
}
