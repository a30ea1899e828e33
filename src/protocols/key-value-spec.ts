import type { Message } from '../kernel/process.ts';
import type { World } from '../kernel/spec.ts';
import { KeyValueClients } from './key-value-clients.ts';

export function clientsIn(world: World): KeyValueClients<Message>[] {
  return world.all<KeyValueClients<Message>>(KeyValueClients).map(([, clients]) => clients);
}

/** Safety: every operation appears to take effect exactly once, at an instant between its request and its reply. */
export function linearizable(world: World): string | null {
  return clientsIn(world).find(({ violation }) => violation !== null)?.violation ?? null;
}

/** Liveness: every client has completed all its operations. */
export function allOperationsComplete(world: World): boolean {
  return clientsIn(world).some(({ completed, workload }) =>
    Object.entries(workload.operations).every(([client, { length }]) => completed[client] === length),
  );
}
