import { EMPTY_HISTORY } from '../../../../runtimes/host/directory/incarnations.ts';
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
import { realEnvironment } from '../../real-environment.ts';
import type { Presence, Probe } from './admit.ts';

const POLL_INTERVAL_MS = 200;

/** Repeats a probe until it finds the member running, or `watchMs` have passed. */
export async function probeMember(
  probe: Probe,
  names: ClusterNames,
  credentials: Credentials | null,
): Promise<Presence> {
  const deadlineMs = realEnvironment.now() + probe.watchMs;
  for (;;) {
    const presence = await probeOnce(probe, names, credentials);
    if (presence === 'running' || realEnvironment.now() >= deadlineMs) return presence;
    await realEnvironment.sleep(POLL_INTERVAL_MS);
  }
}

/**
 * Returns whether `node` of this cluster is running at an address. It sends a handshake from that node to itself, which
 * every receiver refuses and none records. The reason is matched because released versions send no error code.
 */
async function probeOnce(
  { node, at, timeoutMs }: Probe,
  { cluster, clusterId }: ClusterNames,
  credentials: Credentials | null,
): Promise<Presence> {
  // A receiver without a cluster id compares names. It has started empty, so it is not the original, and must not match.
  const names = { cluster: clusterId === '' ? cluster : '', clusterId };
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
