/**
 * The fixture `client-sessions`: writes whose replies the clients have not acknowledged, and which they may therefore
 * retry.
 */
import { connect as dial } from 'node:net';
import { op } from '../../src/exports/coterie.ts';
import { Channel } from '../../src/runtimes/host/net/channel.ts';
import type { ToClient, ToMember } from '../../src/store/api/calls/native-messages.ts';
import { StoreRequest, StoreResponse } from '../../src/store/api/command_pb.ts';
import { until } from '../support/until.ts';

/** The folders of the fixture, with the key at which each store is split. */
export const SESSION_STORES = { 'one-group': null, sharded: 'm' } as const;
/** The keys of each write. The member stops cleanly after the first two writes, and is killed after the others. */
export const UNACKNOWLEDGED_KEYS = [['a/1'], ['a/2', 'z/2'], ['a/3'], ['a/4', 'z/4']] as const;

export interface UnacknowledgedWrite {
  readonly keys: readonly string[];
  readonly session: number;
  readonly revision: number;
}

/** Sends a message of the native protocol on a new connection. Resolves with null if the member refuses it. */
async function exchange(address: string, message: ToMember): Promise<ToClient | null> {
  const [host, port] = address.split(':');
  const received: ToClient[] = [];
  const channel = new Channel<ToMember>(dial(Number(port), host), {
    frameBytesMax: 2 ** 20,
    onMessages: (messages) => received.push(...(messages as ToClient[])),
    onClosed: () => {},
  });
  channel.send(message);
  const response = await until(
    () => received.find(([type]) => type === 'reply' || type === 'other'),
    () => `no response to ${message[0]}`,
  ).finally(() => channel.close(null));
  return response[0] === 'other' && response[1].type === 'refused' ? null : response;
}

function untilAnswered(address: string, message: ToMember): Promise<ToClient> {
  return until(
    async () => (await exchange(address, message)) ?? undefined,
    () => `the member keeps refusing ${message[0]}`,
  );
}

/**
 * Returns a new session id. Only a single-group store opens sessions: the client of a sharded store picks its own id.
 */
export async function openSession(address: string, nonce: string): Promise<number> {
  const [, { session }] = await untilAnswered(address, ['open', nonce]);
  return session;
}

/** Puts the keys as the first command of a session, and returns the revision in the reply. */
export async function sendFirstCommand(address: string, session: number, keys: readonly string[]): Promise<number> {
  const request = StoreRequest.encode(op.txn({ success: keys.map((key) => op.put(key, 'once')) }));
  const [, , , reply] = await untilAnswered(address, ['execute', session, 1, 0, request]);
  return StoreResponse.decode(reply).revision;
}
