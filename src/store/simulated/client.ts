import type { NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { BackedStore } from '../client/backed-store.ts';
import { CALL_TIMEOUT_MS, NativeBackend } from '../client/backends/native.ts';
import { RemoteBackend } from '../client/backends/remote.ts';
import type { Store } from '../client/store.ts';
import { SimulatedEndpoint } from './grpc-transport.ts';
import type { Incarnation } from './incarnation.ts';
import { clientAddress } from './member.ts';
import { nativeTransport } from './native-transport.ts';

/** Returns the client that `connect()` returns by default, on the clock and network of a simulated machine. */
export function connectFrom(incarnation: Incarnation, members: readonly NodeId[]): Store {
  const byAddress = new Map(members.map((member) => [clientAddress(member), member]));
  const addresses = [...byAddress.keys()];
  const createEndpoint = (at: string): SimulatedEndpoint => {
    const member = byAddress.get(at);
    assert(member !== undefined, `${at} must be the address of a simulated member`);
    return new SimulatedEndpoint(at, member, incarnation);
  };
  const grpc = new RemoteBackend(addresses, createEndpoint, CALL_TIMEOUT_MS, incarnation.clock);
  const transport = nativeTransport(incarnation, byAddress);
  return new BackedStore(new NativeBackend({ addresses, discover: true, transport }, grpc, CALL_TIMEOUT_MS));
}
