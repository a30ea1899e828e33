/** A member's failure domain, and the domain that is preferred for leaders. */
export interface DomainSettings {
  /** Failure domain, such as a zone or `east/rack-2`. Default: the member's name. */
  readonly domain?: string | undefined;
  /** The domain whose members should lead. Default: none. */
  readonly leaderDomain?: string | undefined;
}

/** Whether a member's `domain` is within its own `leaderDomain`. Domains nest: `east` contains `east/rack-2`. */
export function isInLeaderDomain({ domain, leaderDomain }: DomainSettings): boolean {
  return leaderDomain !== undefined && domain !== undefined && `${domain}/`.startsWith(`${leaderDomain}/`);
}

/** Whether `member` and `leader` prefer the same domain, and `member` is in it. */
export function isPreferredBy(leader: DomainSettings, member: DomainSettings): boolean {
  return member.leaderDomain === leader.leaderDomain && isInLeaderDomain(member);
}

/** Continues an error message that starts with the name of a setting. */
export const DOMAIN_RULE = 'must be the name of one domain, such as east or east/rack-2';

export function isDomain(value: unknown): value is string {
  if (typeof value !== 'string' || value.includes(',')) return false;
  return value.split('/').every((level) => level !== '' && level === level.trim());
}
