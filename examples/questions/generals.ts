import { explore, type Model } from 'coterie/check';
import { numbered } from './describe.ts';
import { type Answer, type GeneralsQuestion, listed } from './question.ts';

type General = 'A' | 'B';

/** The sender of each message, in order. */
type Schedule = readonly General[];

/** Whether A was ordered to attack, and which messages arrived. */
interface Losses {
  readonly ordered: boolean;
  readonly arrived: readonly boolean[];
}

/** A run of a schedule, and all that each general has seen when it ends. */
interface Execution extends Losses {
  readonly views: Readonly<Record<General, string>>;
}

export interface ProtocolCounts {
  readonly schedules: number;
  readonly executions: number;
  readonly protocols: bigint;
  /** Protocols in which the generals always decide alike. */
  readonly agreeing: bigint;
  /** Agreeing protocols that attack if A is ordered and nothing is lost, and never without an order. */
  readonly useful: bigint;
  /** A schedule in which both attack exactly if A is ordered, or null if there is none. */
  readonly example: Schedule | null;
}

/**
 * Counts protocols without enumerating them. A protocol maps each general's view to a decision. Agreement requires the
 * same decision for both views of an execution, and so for each connected component of views.
 */
export function countProtocols(messages: number, lossesMax: number): ProtocolCounts {
  const schedules = schedulesOf(messages);
  const counts = { schedules: schedules.length, executions: 0, protocols: 0n, agreeing: 0n, useful: 0n };
  let example: Schedule | null = null;
  for (const schedule of schedules) {
    const executions = executionsOf(schedule, lossesMax);
    const groups = groupsOf(executions);
    const groupsWhere = (holds: (execution: Execution) => boolean) =>
      new Set(executions.filter(holds).map(({ views }) => groups.get(views.A)));
    const staying = groupsWhere(({ ordered }) => !ordered);
    const neverStays = (some: typeof staying): boolean => [...some].every((group) => !staying.has(group));
    const attacking = groupsWhere(({ ordered, arrived }) => ordered && !arrived.includes(false));
    const groupCount = new Set(groups.values()).size;
    counts.executions += executions.length;
    counts.protocols += 2n ** BigInt(groups.size);
    counts.agreeing += 2n ** BigInt(groupCount);
    if (neverStays(attacking)) counts.useful += 2n ** BigInt(groupCount - attacking.size - staying.size);
    if (neverStays(groupsWhere(({ ordered }) => ordered))) example ??= schedule;
  }
  return { ...counts, example };
}

/** Decides whether two generals can always agree on a decision that depends on the order. */
export function answerGenerals(question: GeneralsQuestion): Answer {
  const { title, messages, lossesMax } = question;
  const { example, ...counts } = countProtocols(messages, lossesMax);
  const takingTurns = Array.from({ length: messages }, (_, at): General => (at % 2 === 0 ? 'A' : 'B'));
  const chain = example === null ? chainOf(executionsOf(takingTurns, lossesMax)) : [];
  const senders = listed(
    (example ?? []).map((sender, at) => `${sender} sends message ${at + 1}`),
    'and',
  );
  const sent = messages === 1 ? '1 message' : `${messages} messages, one after the other`;
  const assumptions = `General A may have been ordered to attack. The generals send ${sent}, of which at most
${lossesMax} ${lossesMax === 1 ? 'is' : 'are'} lost; each says all that its sender knows, and a general notices when one does not come.`;
  const text = `${title}

${assumptions}

${
  example === null
    ? `ANSWER: no. The only protocols in which they always decide alike are the two that heed neither the order
nor any message: always attack, and never attack.`
    : `ANSWER: yes, there is a protocol in which they always decide alike, and heed the order.
For example, ${senders}, and both attack if A is ordered to, whatever is lost.`
}

  ${counts.schedules} schedules of who sends which message, ${counts.executions} executions in all
  ${counts.protocols} protocols
  ${counts.agreeing} in which the generals decide alike in every execution
${example === null ? `\nWhy, if they take turns and A begins:\n\n${numbered(chain)}\n` : ''}`;
  return {
    text: text.trimEnd(),
    assumptions,
    data: { question, isPossible: example !== null, ...counts, example, chain },
    complete: true,
  };
}

function schedulesOf(messages: number): Schedule[] {
  if (messages === 0) return [[]];
  return schedulesOf(messages - 1).flatMap((before) => [[...before, 'A'] as const, [...before, 'B'] as const]);
}

/** Enumerates all executions with the model checker: each message arrives or, within the budget, is lost. */
function executionsOf(schedule: Schedule, lossesMax: number): Execution[] {
  const model: Model<Losses, 'arrives' | 'is lost'> = {
    initial: () => [true, false].map((ordered) => ({ ordered, arrived: [] })),
    actions: ({ arrived }) => {
      if (arrived.length === schedule.length) return [];
      return arrived.filter((each) => !each).length < lossesMax ? ['arrives', 'is lost'] : ['arrives'];
    },
    next: ({ ordered, arrived }, what) => ({ ordered, arrived: [...arrived, what === 'arrives'] }),
    properties: { outcomes: { losses: (losses) => JSON.stringify(losses) } },
  };
  const ends = explore(model).outcomes['losses']?.keys() ?? [];
  return [...ends].map((end) => {
    const { ordered, arrived } = JSON.parse(end) as Losses;
    const views = { A: `A: ${ordered ? 'ordered' : 'not ordered'}`, B: 'B:' };
    for (const [at, sender] of schedule.entries()) {
      views[sender === 'A' ? 'B' : 'A'] += `; ${at + 1}: ${arrived[at] ? `(${views[sender]})` : 'nothing'}`;
    }
    return { ordered, arrived, views };
  });
}

/** Maps each view to its connected component: the views that need the same decision. */
function groupsOf(executions: readonly Execution[]): Map<string, ReadonlySet<string>> {
  const groups = new Map<string, ReadonlySet<string>>();
  for (const { views } of executions) {
    const [one, other] = [views.A, views.B].map((view) => groups.get(view) ?? new Set([view]));
    if (one === undefined || other === undefined || one === other) continue;
    const joined = new Set([...one, ...other]);
    for (const view of joined) groups.set(view, joined);
  }
  return groups;
}

/** A step to an execution that one general cannot distinguish from the previous one. */
interface Link {
  readonly same: General;
  readonly next: Execution;
}

/**
 * Finds a shortest indistinguishability chain (J. Gray, 1978), from the execution in which A is ordered and every
 * message arrives to an execution without an order.
 */
function chainOf(executions: readonly Execution[]): string[] {
  const linked = (same: General, { views }: Execution): Link[] =>
    executions.filter((next) => next.views[same] === views[same]).map((next) => ({ same, next }));
  const model: Model<Execution, Link> = {
    initial: () => executions.filter(({ ordered, arrived }) => ordered && !arrived.includes(false)),
    actions: (execution) => [...linked('A', execution), ...linked('B', execution)],
    next: (_, { next }) => next,
    properties: { goals: { noOrder: ({ ordered }) => !ordered } },
  };
  const steps = explore(model).goals['noOrder']?.steps ?? [];
  return [
    'Ordered, and every message arrives: both have to attack.',
    ...steps.map(({ action }) => describeLink(action)),
  ];
}

function describeLink({ same, next: { ordered, arrived } }: Link): string {
  const lost = arrived.flatMap((each, at) => (each ? [] : [String(at + 1)]));
  const what = lost.length === 0 ? 'nothing is lost' : `what is lost is ${listed(lost, 'and')}`;
  const conclusion = ordered ? 'here too, and the other with it' : 'without an order';
  return `${ordered ? 'Ordered' : 'Not ordered'}, and ${what}: ${same} sees what it saw before, so ${same} attacks ${conclusion}.`;
}
