import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect } from 'node:net';
import { errorMessage } from '../../kernel/realms.ts';
import { type Endpoint, formatEndpoint, parseEndpoint } from '../../runtimes/host/net/endpoint.ts';
import { AdminError } from './errors.ts';
import { withOfflineMember } from './offline-store.ts';
import { checkPort } from './ports.ts';

const CONNECT_MS_MAX = 5_000;

/**
 * Returns the local IP address that this machine uses to connect to the member at `host:port`.
 * @param isMember  whether this machine is already a member. If so, a failed connection falls back to the routing
 *   table, so that a member can restart while others are down.
 */
export async function addressTowards({ host, port }: Endpoint, isMember: boolean): Promise<string> {
  const socket = connect({ host, port, timeout: CONNECT_MS_MAX });
  socket.on('timeout', () =>
    socket.destroy(new Error(`the TCP connection attempt timed out after ${CONNECT_MS_MAX} ms`)),
  );
  try {
    await once(socket, 'connect');
    return socket.localAddress ?? '127.0.0.1';
  } catch (cause) {
    const routed = isMember ? await addressOfRoute({ host, port }).catch(() => null) : null;
    if (routed !== null) return routed;
    const why = errorMessage(cause);
    throw new AdminError(
      `cannot reach a member at ${formatEndpoint({ host, port })}: ${why}. Join through another member`,
      { cause },
    );
  } finally {
    socket.destroy();
  }
}

/**
 * Returns the local IP address of a stopped member from its stored membership: the address that it last advertised, or,
 * if this machine no longer has that address, the one that routes to its peers.
 * @param typedHosts  hosts that the operator has set explicitly for a listener, which are not used as the default
 */
export async function storedLocalAddress(directory: string, typedHosts: readonly string[]): Promise<string> {
  const { members, memberId } = await withOfflineMember(directory, async (member) => member.status());
  const own = members.filter(({ id }) => id === memberId);
  const routeTo = (at: Endpoint): Promise<string | null> => addressOfRoute(at).catch(() => null);
  for (const at of own
    .flatMap((member) => [member.peerAddress, member.clientAddress])
    .map((text) => parseEndpoint(text))) {
    if (at !== null && !typedHosts.includes(at.host) && (await routeTo(at)) === at.host) return at.host;
  }
  for (const at of members.map(({ peerAddress }) => parseEndpoint(peerAddress))) {
    const routed = at && (await routeTo(at));
    if (routed !== null) return routed;
  }
  throw new AdminError(
    "cannot find a route to --join or to any member: give this member's addresses with --client and --peer",
  );
}

/** Whether anything accepts TCP connections at `address`. */
export async function isListening(address: string): Promise<boolean> {
  const at = parseEndpoint(address);
  return at !== null && (await addressTowards(at, false).catch(() => null)) !== null;
}

/**
 * Looks up the source address in the routing table. Connecting a UDP socket assigns the address without sending
 * anything.
 */
async function addressOfRoute({ host, port }: Endpoint): Promise<string> {
  const { address, family } = await lookup(host, { order: 'ipv4first' });
  await using socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  socket.connect(port, address);
  await once(socket, 'connect');
  return socket.address().address;
}

/** Candidate client ports, in the order in which a local cluster uses them. */
const PORTS = [2379, 12_379, 22_379, 32_379, 42_379, 52_379, 62_379];

/** Finds a client port N such that both N and the peer port, N + 1, are free. */
export async function freeClientPort(host: string): Promise<number> {
  for (const port of PORTS) {
    const taken = await Promise.allSettled([
      checkPort({ host, port }, 'clients'),
      checkPort({ host, port: port + 1 }, 'peers'),
    ]);
    if (taken.every(({ status }) => status === 'fulfilled')) return port;
  }
  throw new AdminError(
    `none of the ports ${PORTS.join(', ')} is free on ${host}: choose the client and peer addresses explicitly`,
  );
}
