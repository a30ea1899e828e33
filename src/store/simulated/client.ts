import type { NodeId } from '../../kernel/address.ts';
import type { Backend } from '../client/backends/backend.ts';
import { CALL_TIMEOUT_MS, NativeBackend } from '../client/backends/native.ts';
import { RemoteBackend } from '../client/backends/remote.ts';
import { BackedStore } from '../facade/backed-store.ts';
import type { ConnectSettings } from '../facade/simulated-connect.ts';
import type { Store } from '../facade/store.ts';
import { SimulatedEndpoint } from './grpc-transport.ts';
import type { Incarnation } from './incarnation.ts';
import { clientAddress } from './member.ts';
import { nativeTransport } from './native-transport.ts';
import { trackWrites } from './points/store-writes.ts';

/**
 * Placeholder host that clients connect to when the simulation has no members. Their clocks still work, and their
 * errors name this host.
 */
const NO_STORE = 'no-store-is-simulated';

/** Returns the client that `connect()` returns, on the clock and network of a simulated machine. */
export function connectFrom(
  incarnation: Incarnation,
  members: readonly NodeId[],
  settings: ConnectSettings = defaultSettings(members),
): Store {
  const connect = (from: Incarnation): Backend => createBackend(from, members, settings);
  const path = { timeoutMs: settings.timeoutMs, isOrdered: false, connect };
  return new BackedStore(trackWrites(connect(incarnation), incarnation, path));
}

/** A simulated connection to the store has no TLS, so the TLS options of `connect()` are ignored. */
function createBackend(
  incarnation: Incarnation,
  members: readonly NodeId[],
  { addresses, discover, timeoutMs, user }: ConnectSettings,
): Backend {
  const byAddress = new Map(members.map((member) => [clientAddress(member), member]));
  const createEndpoint = (at: string) => new SimulatedEndpoint(at, byAddress.get(at) ?? null, incarnation);
  const grpc = new RemoteBackend(addresses, createEndpoint, timeoutMs, incarnation.clock, user);
  const transport = nativeTransport(incarnation, byAddress);
  return new NativeBackend({ addresses, discover, transport }, grpc, timeoutMs);
}

function defaultSettings(members: readonly NodeId[]): ConnectSettings {
  const addresses = (members.length > 0 ? members : [NO_STORE]).map(clientAddress);
  return { addresses, discover: true, timeoutMs: CALL_TIMEOUT_MS, user: null };
}
