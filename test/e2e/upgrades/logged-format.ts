/**
 * Reads the data format version in a member's replicated membership, which only its greeting to a native client
 * exposes.
 */
import type { View } from '../../../src/store/api/calls/native-messages.ts';
import { connectBackend, socketTransport } from '../../../src/store/client/connection.ts';
import { ROOT } from '../../releases/contents.ts';
import type { TestNode } from '../../support/servers/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

/**
 * Returns a member's native-protocol greeting, or null if it sends none. Logs in as root if the member requires a
 * login.
 */
export async function greetingOf({ client }: TestNode): Promise<View | null> {
  const backend = connectBackend([client], { ...ROOT, discover: false, timeoutMs: PATIENCE_MS });
  const greeting = Promise.withResolvers<View | null>();
  const logIn = async (): Promise<void> => channel.send(['logIn', await backend.login.token()]);
  const channel = socketTransport(null).dial(client, {
    onMessages(messages) {
      for (const message of messages) {
        if (message[0] === 'who') logIn().catch(() => greeting.resolve(null));
        if (message[0] === 'view') greeting.resolve(message[1]);
      }
    },
    onTlsFailure() {},
    onClosed: () => greeting.resolve(null),
  });
  try {
    return await greeting.promise;
  } finally {
    channel.close(null);
    await backend.close();
  }
}

export async function untilLoggedFormat(node: TestNode, format: number): Promise<void> {
  let found: number | undefined;
  await until(
    async () => {
      found = (await greetingOf(node))?.format;
      return found === format || undefined;
    },
    () => `${node.name} must log format ${format}, but has ${found}: ${node.complaints}`,
  );
}
