import type { PaxosMessage } from '../../../replication/messages.ts';
import type { ClientConnection, Member } from '../api.ts';

/** Timeout of one attempt on the member. The client retries until it gets a reply. */
export const ATTEMPT_TIMEOUT_MS = 1_500;

type Command = Extract<PaxosMessage, { type: 'request' }>['command'];

/**
 * Sends a command to the replica once, from a temporary client address. Returns the response, null after a timeout, or
 * `notSent` if the member does not accept client sessions.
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
