import { print } from '../../../kernel/data/print.ts';
import { printable } from '../../../kernel/text/printable.ts';
import type { Operation } from '../history.ts';
import { type Edge, INITIAL_WRITE, type Precedence } from '../order/precedence.ts';
import { describeCycle, type Names, type Step } from '../order/story.ts';
import type { Accesses } from './accesses.ts';

const NAMES = {
  sequential: 'sequential consistency',
  causal: 'causal consistency',
  'causal-convergence': 'causal convergence',
  'weak-causal': 'weak causal consistency',
  'read-your-writes': 'read your writes',
  'monotonic-reads': 'monotonic reads',
  'monotonic-writes': 'monotonic writes',
  'writes-follow-reads': 'writes follow reads',
};
/** The name of a consistency model that is weaker than linearizability. */
export type ConsistencyModel = keyof typeof NAMES;
/** All values of `ConsistencyModel`. */
export const CONSISTENCY_MODELS: readonly ConsistencyModel[] = Object.keys(NAMES) as ConsistencyModel[];

/**
 * The result of a sequential, causal or session-guarantee check.
 *
 * - `holds`: the history satisfies the model.
 * - `violated`: it does not. `operations` are the operations involved, and `story` is the explanation, one line per
 *   step.
 * - `unknown`: the check could not decide, and `reason` says why.
 */
export type ConsistencyResult = { readonly model: ConsistencyModel } & (
  | { readonly verdict: 'holds' }
  | {
      readonly verdict: 'violated';
      /** The kind of violation, with its name in the literature if it has one. */
      readonly pattern: string;
      readonly operations: readonly Operation<unknown, unknown>[];
      readonly story: readonly string[];
      /** The ordering constraints behind the violation, without those that involve the initial state. */
      readonly steps?: readonly Step<Operation<unknown, unknown>>[];
    }
  | { readonly verdict: 'unknown'; readonly reason: string }
);

/** Formats a result as the multi-line report that `coterie verify` prints. */
export function describeConsistency(result: ConsistencyResult): string {
  const name = NAMES[result.model];
  switch (result.verdict) {
    case 'holds':
      return `${name} holds`;
    case 'unknown':
      return `unknown whether ${name} holds: ${printable(result.reason)}`;
    case 'violated':
      return [`${name} is violated (${result.pattern}):`, ...result.story.map((line) => `  ${printable(line)}`)].join(
        '\n',
      );
    default:
      return result satisfies never;
  }
}

/** Orders every event after the initial write, and every read after the write that it observed. */
export function addReadsFrom(graph: Precedence, { size, observations }: Accesses): void {
  for (let event = 1; event < size; event += 1) graph.add(INITIAL_WRITE, event, { type: 'session' });
  for (const { reader, writer, key } of observations) {
    if (writer !== INITIAL_WRITE) graph.add(writer, reader, { type: 'readsFrom', key });
  }
}

/**
 * Adds a program-order edge to each write whose outcome is unknown. The edge starts at the latest operation that the
 * same client completed before the write and that the `chosen` predicate accepts.
 */
export function orderIndeterminateWrites(
  graph: Precedence,
  accesses: Accesses,
  chosen: (event: number, write: number) => boolean,
): void {
  const sessionOf = new Map(accesses.sessions.flatMap((session) => session.map((event) => [event, session] as const)));
  for (const { write, after } of accesses.indeterminateWrites) {
    if (after === null) continue;
    const session = sessionOf.get(after) ?? [];
    const last = session.slice(0, session.indexOf(after) + 1).findLast((event) => chosen(event, write));
    if (last !== undefined) graph.add(last, write, { type: 'session' });
  }
}

/**
 * Reports a read of a value that was never written, which every model forbids. Returns null if there is no such read.
 */
export function findThinAirRead(
  { thinAirReads: unwritten, keys }: Accesses,
  model: ConsistencyModel,
): ConsistencyResult | null {
  const [read] = unwritten;
  if (read === undefined) return null;
  const { client, invokeAt } = read.operation;
  const where = keys[read.key] === '' ? '' : ` from key '${keys[read.key]}'`;
  return {
    model,
    verdict: 'violated',
    pattern: 'ThinAirRead: a read returns a value that was never written',
    operations: [read.operation],
    story: [`client ${client} read ${print(read.value)}${where} at ${invokeAt}, but that value was never written`],
  };
}

export function contradiction(
  model: ConsistencyModel,
  pattern: string,
  graph: Precedence,
  accesses: Accesses,
  cycle: readonly Edge[] = graph.cycle() ?? [],
): ConsistencyResult {
  const { lines, events, steps } = describeCycle(cycle, graph, eventNames(accesses));
  const operations = events.flatMap((event) => accesses.events[event]?.operation ?? []);
  const between = steps.flatMap((step) => {
    const [from, to] = [accesses.events[step.from]?.operation, accesses.events[step.to]?.operation];
    return from === undefined || to === undefined ? [] : [{ ...step, from, to }];
  });
  return { model, verdict: 'violated', pattern, operations, story: lines, steps: between };
}

/**
 * Returns the functions that name reads and writes in a violation report. A read's name includes its invocation time,
 * because several reads may return the same value.
 */
function eventNames({ events, keys }: Accesses): Names {
  return {
    client: (event) => events[event]?.operation.client ?? '',
    event(event) {
      const access = events[event];
      if (access === undefined) return 'the initial state';
      const { client, invokeAt } = access.operation;
      const key = keys[access.key] ?? '';
      const what = key === '' ? access.type : `${access.type} ${key}`;
      return access.type === 'write'
        ? `[${client}: ${what} = ${print(access.value)}]`
        : `[${client} at ${invokeAt}: ${what} -> ${print(access.value)}]`;
    },
  };
}
