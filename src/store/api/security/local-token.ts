/**
 * A member that cannot reach a leader cannot replicate a token. It issues a local token instead, which no other member
 * accepts, so that an operator can diagnose the outage.
 */
export const LOCAL_TOKEN_PREFIX = 'local.';

export function isLocalToken(token: string): boolean {
  return token.startsWith(LOCAL_TOKEN_PREFIX);
}
