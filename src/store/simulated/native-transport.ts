/** Both ends of the native protocol on a simulated connection, which carries frames: lists of messages. */
import type { NodeId } from '../../kernel/address.ts';
import type { ToClient, ToMember } from '../api/calls/native-messages.ts';
import { decodeToDispatcher } from '../api/calls/queue-wire.ts';
import type { NativeTransport } from '../client/backends/links.ts';
import { MEMORY_ORIGIN } from '../server/transport/memory-call.ts';
import type { NativeAcceptor } from '../server/transport/native/link.ts';
import type { Connections } from './connection.ts';
import type { Incarnation } from './incarnation.ts';

/** @param members  member names by client address */
export function nativeTransport(incarnation: Incarnation, members: ReadonlyMap<string, NodeId>): NativeTransport {
  const { connections, environment } = incarnation;
  return {
    randomBytes: environment.randomBytes,
    afterInBackground: environment.setTimer,
    dial(at, listener) {
      const member = members.get(at);
      const target = member === undefined ? incarnation.locate(at) : { machine: member, port: undefined };
      if (target === null) return null;
      const connection = connections.dial<ToMember[], ToClient[]>(target.machine, 'native', target.port);
      connection.onMessage = (messages) => listener.onMessages(messages);
      connection.onClosed = () => listener.onClosed(false);
      return {
        backlogBytes: 0,
        send(message) {
          connection.send([message]);
          if (isWrite(message)) incarnation.onStoreWrite();
        },
        ping: () => connection.send([]),
        close: () => connection.close(),
      };
    },
  };
}

function isWrite(message: ToMember): boolean {
  if (message[0] === 'toDispatcher') return decodeToDispatcher(message[2]).completions.length > 0;
  return message[0] === 'execute';
}

export function serveNative(connections: Connections, service: NativeAcceptor, port?: number): void {
  connections.listen<ToClient[], ToMember[]>(
    'native',
    (connection) => {
      const isAccepted = service.accept(MEMORY_ORIGIN, (handler) => {
        // If handling a message throws, a real transport disconnects the client. Simulated clients run our own code, so
        // here an exception means a bug, and is left to fail the simulation.
        connection.onMessage = (messages) => {
          for (const message of messages) handler.onMessage(message);
        };
        connection.onClosed = handler.onClosed;
        return {
          send: (message) => connection.send([message]),
          releaseReads: () => undefined,
          close: () => connection.close(),
        };
      });
      if (!isAccepted) connection.close();
    },
    port,
  );
}
