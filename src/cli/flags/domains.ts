import { DOMAIN_RULE, type DomainSettings, isDomain } from '../../store/api/domains.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';

export const DOMAIN_FLAGS: Readonly<Record<string, Flag>> = {
  domain: { value: 'NAME', help: 'Failure domain (rack or zone); a sharded store spreads replicas across domains' },
  'leader-domain': { value: 'NAME', help: 'Prefer leaders in this domain; give all members the same value' },
};

export function parseDomains(given: Arguments): DomainSettings {
  const leaderDomain = given.text('leader-domain');
  if (leaderDomain !== undefined && !isDomain(leaderDomain))
    throw new UsageError(`--leader-domain ${DOMAIN_RULE}: got '${leaderDomain}'`);
  return { domain: given.text('domain'), leaderDomain };
}
