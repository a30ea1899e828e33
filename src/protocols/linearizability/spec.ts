import type { Spec } from '../../kernel/spec.ts';
import { allOperationsComplete, linearizable } from '../key-value-spec.ts';
import { Primary } from './linearizability.ts';

export const spec: Spec = {
  invariants: { linearizable },
  goals: { operationsOverlap: (world) => world.all(Primary).some(([, { held }]) => held.size > 1) },
  eventually: { allOperationsComplete },
};
