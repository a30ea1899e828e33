import type { NodeId } from '../../../../kernel/address.ts';
import { EMPTY_HISTORY } from '../../../../runtimes/host/directory/incarnations.ts';
import type { Endpoint } from '../../../../runtimes/host/net/endpoint.ts';
import { FrameReader, frameOf } from '../../../../runtimes/host/net/frame.ts';
import {
  type ClusterNames,
  decodeGreeting,
  encodeGreeting,
  GREETING_BYTES_MAX,
  PROTOCOL,
  SAME_NAME,
} from '../../../../runtimes/host/net/handshake.ts';
import type { Credentials } from '../../../../runtimes/host/tls/credentials.ts';
import { dial } from '../../../../runtimes/host/tls/tls.ts';

/** `silent` means that the port accepts a connection and sends nothing, as that of a paused process does. */
export type Presence = 'running' | 'silent' | 'absent';

/**
 * Returns whether `node` of this cluster is running at an address. It sends a handshake from that node to itself, which
 * every receiver refuses and none records. The reason is matched because released versions send no error code.
 */
export async function probeNode(
  at: Endpoint,
  node: NodeId,
  names: ClusterNames,
  credentials: Credentials | null,
  timeoutMs: number,
): Promise<Presence> {
  const hello = { ...names, protocol: PROTOCOL, from: node, to: node, history: EMPTY_HISTORY, lastSeen: null };
  const socket = dial(at, credentials);
  let isSilent = false;
  const timeout = setTimeout(() => {
    isSilent = !socket.connecting;
    socket.destroy();
  }, timeoutMs);
  const reader = new FrameReader();
  try {
    socket.write(frameOf(encodeGreeting({ type: 'hello', ...hello })));
    for await (const chunk of socket) {
      for (const payload of reader.read(chunk, () => GREETING_BYTES_MAX)) {
        const reply = decodeGreeting(payload);
        return reply.type === 'refused' && reply.reason.startsWith(SAME_NAME) ? 'running' : 'absent';
      }
    }
  } catch {
    // Nothing listens there, or another program does.
  } finally {
    clearTimeout(timeout);
  }
  return isSilent ? 'silent' : 'absent';
}
