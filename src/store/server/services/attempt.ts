import type { PaxosMessage } from '../../../replication/messages.ts';
import type { ClientConnection, Member } from '../api.ts';

/** How long the member works on one attempt. The client retries until it gets a reply. */
export const ATTEMPT_TIMEOUT_MS = 1_500;

type Command = Extract<PaxosMessage, { type: 'request' }>['command'];

/**
 * Sends a command to the replica once, from an address of its own. Returns the response, null after a timeout, or
 * `notSent` if the member does not accept clients' sessions.
 */
export async function attemptCommand(
  member: Pick<Member, 'connectClient' | 'environment'>,
  command: (client: ClientConnection['address']) => Command,
): Promise<PaxosMessage | 'notSent' | null> {
  const { promise, resolve } = Promise.withResolvers<PaxosMessage | null>();
  const connection = member.connectClient({
    onMessage: (_from, message) => resolve(message),
    onChange: () => undefined,
  });
  if (connection === null) return 'notSent';
  const cancelTimer = member.environment.setTimer(ATTEMPT_TIMEOUT_MS, () => resolve(null));
  try {
    connection.send({ type: 'request', command: command(connection.address) });
    return await promise;
  } finally {
    cancelTimer();
    connection.close();
  }
}
