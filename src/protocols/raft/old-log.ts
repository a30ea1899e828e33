import type { Spec } from '../../kernel/spec.ts';
import type { Nodes } from '../entry.ts';
import { BoundedServer } from './bounded.ts';
import { servers } from './index.ts';
import { specWithoutClients } from './spec.ts';

export * from './index.ts';

export const mistake = 'a server votes for a candidate whose log is less up-to-date than its own';

class IgnoresLogs extends BoundedServer {
  protected override isUpToDate(): boolean {
    return true;
  }
}

export const nodes: Nodes = servers((others) => new IgnoresLogs(others));

/** Without the step properties, which state the broken rule itself, the counterexample shows why the rule is needed. */
export const spec: Spec = { ...specWithoutClients, steps: {} };
