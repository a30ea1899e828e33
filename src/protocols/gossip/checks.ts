import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  pull: { nodes: entry.members(['a', 'b'], 'pull'), check: { ...entry.check, goals: entry.spec.goals } },
  /** With a single partner there is no random choice, so convergence is certain. */
  termination: {
    nodes: entry.members(['a', 'b'], 'both'),
    check: { timely: true, budgets: { drops: 1, crashes: 1 }, eventually: entry.spec.goals },
  },
});
