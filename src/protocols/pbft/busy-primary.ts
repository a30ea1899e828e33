/** `coterie sim pbft/busy-primary`: the first primary ignores the clients, and keeps ordering requests of its own. */
import type { Larger } from '../entry.ts';
import { deploy } from './deployment.ts';
import { larger as withLiar } from './index.ts';
import { BusyPrimary } from './liar.ts';

export * from './index.ts';

export const larger: Larger = {
  ...withLiar,
  nodes: deploy({ replicas: [...'abcd'], faulty: ['a'], clients: { ann: ['tea', 'milk'] }, Faulty: BusyPrimary }),
};
