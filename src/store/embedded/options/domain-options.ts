import { describe } from '../../../kernel/text/describe-value.ts';
import { DOMAIN_RULE, type DomainSettings, isDomain } from '../../api/domains.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';

/** Validates the options of `open()` that name domains. */
export function toDomainSettings(instance: string, settings: DomainSettings): DomainSettings {
  for (const [option, value] of Object.entries(settings)) {
    if (value !== undefined && !isDomain(value))
      throw new InvalidArgumentError(`${option} ${DOMAIN_RULE}: got ${describe(value)}`);
  }
  // Default the domain to the instance's name, which `leaderDomain` may refer to. The member's own name changes when it
  // is replaced.
  return settings.leaderDomain === undefined ? settings : { ...settings, domain: settings.domain ?? instance };
}
