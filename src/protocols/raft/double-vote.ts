import type { Spec } from '../../kernel/spec.ts';
import type { Nodes } from '../entry.ts';
import { BoundedServer } from './bounded.ts';
import { servers } from './index.ts';
import { specWithoutClients } from './spec.ts';

export * from './index.ts';

export const mistake = 'a server votes twice in a term';

class VotesTwice extends BoundedServer {
  protected override mayVoteFor(): boolean {
    return true;
  }
}

export const nodes: Nodes = servers((others) => new VotesTwice(others));

/** Without the step properties, which state the broken rule itself, the counterexample shows why the rule is needed. */
export const spec: Spec = { ...specWithoutClients, steps: {} };
