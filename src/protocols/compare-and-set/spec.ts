import type { Spec } from '../../kernel/spec.ts';
import { type CasRegisterInput, casRegister } from '../../lab/histories/models.ts';
import type { Checked } from '../entry.ts';
import { checkHistory } from '../history-spec.ts';
import { Adder, Cell, type Message } from './compare-and-set.ts';

export const spec: Spec = {
  invariants: {
    noUpdateIsLost: (world) => {
      const added = world.all(Adder).reduce((sum, [, adder]) => sum + adder.added, 0);
      const value = world.all(Cell)[0]?.[1].value ?? added;
      return value < added ? `${added} increments were acknowledged, but the counter is ${value}` : null;
    },
  },
  steps: {
    countsUpByOne: (before, after) => {
      const old = before.all(Cell)[0]?.[1].value;
      const value = after.all(Cell)[0]?.[1].value;
      if (old === undefined || value === undefined || value === old || value === old + 1) return null;
      return `the counter went from ${old} to ${value}`;
    },
  },
  goals: { comparisonFails: (world) => world.all(Adder).some(([, { hasConflicted }]) => hasConflicted) },
  eventually: {
    /** Every running adder finishes, whether or not others have crashed. */
    allIsAdded: (world) => {
      const running = world.all(Adder);
      return running.length > 0 && running.every(([, { added, additions }]) => added >= additions);
    },
  },
};

/** The adders see an atomic register. Its initial value, 0, is the model's null. */
export const atomicHistory: Checked = checkHistory(spec, casRegister, {
  inputOf(request: Message): CasRegisterInput | null {
    if (request.type === 'set') return { type: 'compareAndSet', expected: request.from || null, value: request.to };
    return request.type === 'read' ? request : null;
  },
  resultOf(reply, { type }) {
    if (type === 'read') return reply.type === 'value' ? { output: reply.value || null } : null;
    return reply.type === 'is set' ? { output: reply.isDone } : null;
  },
});
