import { address } from '../../../kernel/address.ts';
import { NO_SESSION } from '../../../replication/sessions/sessions.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { coreCommandV6 } from '../../sharding/formats/requests.ts';
import { type CoreCommand, encodeEnvelope } from '../../sharding/messages.ts';
import type { AdminHost } from './admin-host.ts';

/** Submits an idempotent command once, without a session. The caller watches the core's state for its effect. */
export function submitCoreCommand({ node, core }: Pick<AdminHost, 'node' | 'core'>, change: CoreCommand): void {
  const command = {
    type: 'execute',
    client: address(core.node, REPLICA),
    session: NO_SESSION,
    sequence: 0,
    acknowledged: 0,
    principal: TRUSTED,
    body: encodeEnvelope(coreCommandV6, change),
  };
  node.deliver(REPLICA, { type: 'request', command });
}
