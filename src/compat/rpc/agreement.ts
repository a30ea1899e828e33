import type * as protocol from '../../protocols/request-reply/protocol.ts';
import { OptionError, resolveAgreement } from '../../rpc/options.ts';
import type * as requestReply from '../protocols/request-reply-namespace.ts';

const RULES: readonly requestReply.AfterCrash[] = ['nothing', 'persisted', 'silence', 'incarnations'];

/**
 * Validates the retry and timing parameters, and removes the deprecated `afterCrash` option, which chose how a
 * restarted server treats retries. Every value now behaves like `incarnations`: the server rejects requests from before
 * its restart, so no call is executed again after a crash.
 * @throws OptionError
 */
export function withoutCrashRule(given: Partial<requestReply.Agreement> = {}): protocol.Agreement {
  const { afterCrash = 'incarnations', ...agreement } = given;
  if (RULES.includes(afterCrash)) return resolveAgreement(agreement);
  throw new OptionError('badAgreement', `afterCrash must be one of ${RULES.join(', ')}: got ${afterCrash}`);
}
