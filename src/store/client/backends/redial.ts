/**
 * The policy for redialing an address to which the client is already connected. Behind a load balancer, its member may
 * be cut off from a healthy majority, and a new connection may reach that majority. In a real outage every client tries
 * this in vain, so the attempts back off.
 */

/**
 * Initial redial delay. An ordinary election is over before most first attempts, and five attempts fit into the rest of
 * a default lock's TTL.
 */
const DELAY_MS_MIN = 500;
const DELAY_GROWTH = 1.5;
export const REDIAL_DELAY_MS_MAX = 5_000;

/** @param random  a number in [0, 1) */
export function redialDelayMs(attempts: number, random: number): number {
  return withJitter(Math.min(REDIAL_DELAY_MS_MAX, DELAY_MS_MIN * DELAY_GROWTH ** attempts), random);
}

export function withJitter(delayMs: number, random: number): number {
  return delayMs * (0.5 + random / 2);
}

/**
 * Whether another connection to `at` might lead to a member that the client does not reach yet. It cannot if only the
 * connected member advertises that address.
 * @param members  each member's client address, as reported by the connected member
 */
export function mayLeadToOthers<Id>(
  at: string,
  connected: Id,
  members: ReadonlyMap<Id, string>,
  isReached: (member: Id) => boolean,
): boolean {
  const others = [...members].filter(([member]) => member !== connected);
  const isOwnAddress = members.get(connected) === at && others.every(([, address]) => address !== at);
  return !isOwnAddress && others.some(([member]) => !isReached(member));
}
