import { address } from '../../kernel/address.ts';
import type { Message } from '../../kernel/process.ts';
import type { StateUpdate, TraceStep } from '../../kernel/traces/trace.ts';
import { LabRun } from './lab-run.ts';
import type { Solution } from './solution.ts';

const ROUNDS = 300;
/** The position of the only ping that changes more than a counter. It is in the 100th round. */
export const SYNCED_AT: number = 4 + 2 * 100;

function start(node: string, state: unknown): TraceStep[] {
  const updates: StateUpdate[] = [[['state'], state]];
  return [
    { at: 0, node, type: 'boot' },
    { at: 0, process: address(node), event: { type: 'start' }, choices: [], effects: [], updates },
  ];
}

/** A tick and a ping. Both carry a counter, so no two rounds are equal. */
function round(count: number): TraceStep[] {
  const [server, views] = [address('s1'), address('views')];
  const message = { type: 'ping', count } as Message;
  const synced: StateUpdate[] = [
    [['state', 'synced'], true],
    [['state', 'view', 'number'], 1],
  ];
  return [
    {
      at: count,
      process: server,
      event: { type: 'timer', timer: 'tick' },
      choices: [],
      effects: [{ type: 'send', to: views, message, early: false }],
      updates: [[['state', 'ticks'], count]],
    },
    {
      at: count,
      process: views,
      event: { type: 'message', from: server, message },
      choices: [],
      effects: [],
      updates: [[['state', 'seen'], count], ...(count === 100 ? synced : [])],
    },
  ];
}

/** Returns a lab's run of ticks and pings, which fails at its last step. */
export function pingingRun(property = 'linearizability', solution: Solution | null = null): LabRun {
  const steps = [
    ...start('views', { seen: 0, synced: false, view: { number: 0 } }),
    ...start('s1', { ticks: 0 }),
    ...Array.from({ length: ROUNDS }, (_, index) => round(index + 1)).flat(),
  ];
  const header = { format: 'coterie-trace', version: 1, origin: 'sim', subject: 'lab:a/b', hasStates: true } as const;
  const place = { step: steps.length, shownStep: steps.length };
  const failure = { property, message: '', ...place, offending: null, order: [], concurrent: [], unrelated: [] };
  const explanation = { description: '', failure, excerpt: '', queries: [], endsInHang: false };
  return new LabRun({ header, steps }, explanation, solution);
}
