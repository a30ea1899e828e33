/**
 * Detects hidden state, randomness and stray output, by repeating a sample of steps in a second instance of the program.
 *
 * The sample depends only on the sequence of events. The second instance sees other events in another order, so a reply
 * that depends on an earlier event differs. Each repeated step is followed by one with a known reply, so an extra line
 * shows up as a wrong reply however late it is printed.
 */
import { diff } from '../../../kernel/data/diff.ts';
import { equalInOrder } from '../../../kernel/data/equal.ts';
import { print } from '../../../kernel/data/print.ts';
import { unguarded } from '../../../kernel/determinism/guard.ts';
import { excerpt, ProgramError } from '../program.ts';
import { parseReplyLine } from '../reply.ts';
import type { Instance } from './instance.ts';

/** Of each kind of event, the first steps are repeated, and then one in each interval. */
const FIRST_STEPS = 16;
const REPEAT_INTERVAL = 64;
/** Timers can have unique names, so the number of kinds is limited. All further kinds count as one. */
const KINDS_MAX = 256;
/** At these sample counts, a new instance repeats the kept steps, newest first, so that a read precedes its write. */
const RESTARTS = [4, 16, 64, 256];
const KEPT_PER_KIND = 4;
const KEPT_STEPS_MAX = 128;

const START = '{"event":"start"';

const ADVICE =
  'a reply may depend only on the event, so keep everything in "state" or in records, and not in global variables or files, ' +
  'use no static fields, random numbers, clock, threads or identity hash codes, and sort a set or hash table, such as a Go map, before iterating over it';

interface Step {
  readonly line: string;
  readonly reply: string;
}

export class RepetitionCheck {
  readonly #first: Instance;
  readonly #second: Instance;
  readonly #counts = new Map<string, number>();
  readonly #kept: Step[] = [];
  #samples = 0;
  #checksRestarts: boolean;
  #recoveries = 0;
  /** The start events that the first instance has answered since it last handled any other event. */
  readonly #freshStarts = new Set<string>();

  constructor(first: Instance, second: Instance, checksRestarts: boolean) {
    this.#checksRestarts = checksRestarts;
    this.#first = first;
    this.#second = second;
  }

  /**
   * Counts a step, and repeats it if it is sampled. Returns whether it was.
   * @throws ProgramError
   */
  sample(step: Step): boolean {
    const kind = kindOf(step.line);
    const key = this.#counts.size < KINDS_MAX || this.#counts.has(kind) ? kind : '';
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    if (kind === 'start') this.#freshStarts.add(step.line);
    else this.#freshStarts.clear();
    const isRecovery = this.#checksRestarts && kind === 'start' && !step.line.endsWith('"records":[]}');
    if (isRecovery) this.#recoveries += 1;
    if (!isRecovery && count > FIRST_STEPS && count % REPEAT_INTERVAL !== 0) return false;
    this.#samples += 1;
    // Early in a run, the second instance has seen most steps, and so has the same global variables as the first.
    const isRestart = RESTARTS.includes(this.#samples) || (isRecovery && this.#recoveries === 1);
    if (isRestart) this.#second.restart();
    const earlier = this.#kept[this.#samples % Math.max(1, this.#kept.length)] ?? step;
    try {
      // The second instance may have seen as many steps as the first, so a counter shows only if a step comes twice.
      this.#repeat([
        step,
        ...(count <= KEPT_PER_KIND ? [step] : []),
        ...(isRestart ? this.#kept.toReversed() : [earlier]),
      ]);
    } catch (error) {
      this.#second.stop();
      // Count the step again, so that a later step of its kind does not pass unchecked.
      this.#counts.set(key, count - 1);
      throw error;
    }
    if (count <= KEPT_PER_KIND && this.#kept.length < KEPT_STEPS_MAX) this.#kept.push(step);
    return true;
  }

  /**
   * Asks the first instance again if a node starts with the same records as before. The cache would hide that the program
   * remembers the node's earlier incarnation, and the node would lose its data without an explanation.
   * @throws ProgramError
   */
  onCached(line: string, reply: string): void {
    if (!this.#checksRestarts || !line.startsWith(START) || this.#freshStarts.has(line)) return;
    this.#freshStarts.add(line);
    try {
      unguarded(() => this.#repeat([{ line, reply }], this.#first));
    } catch (error) {
      // The failed run is replayed for its trace, and its earlier starts must then succeed as they did.
      this.#checksRestarts = false;
      throw error;
    }
  }

  #repeat(steps: readonly Step[], instance: Instance = this.#second): void {
    for (const { line, reply } of steps) {
      const again = askAgain(instance, line);
      if (again === reply) continue;
      const [first, second] = [parseReplyLine(reply).reply, parseReplyLine(again).reply];
      if (equalInOrder(first, second)) continue;
      // If an extra line has displaced a reply, report that instead.
      this.#first.finish();
      this.#second.finish();
      const difference = describeDifference(first, second);
      const event = line === steps[0]?.line ? 'this event' : `the earlier event ${excerpt(line)}`;
      throw new ProgramError(
        'nondeterministic',
        `the program gave two different replies to ${event} (${difference}); ${ADVICE}`,
      );
    }
  }
}

function askAgain(instance: Instance, line: string): string {
  try {
    return instance.ask(line);
  } catch (error) {
    if (!(error instanceof ProgramError) || error.code !== 'exited') throw error;
    throw new ProgramError('exited', `when an event was repeated, ${error.message}\nNote that ${ADVICE}`);
  }
}

function describeDifference(first: Readonly<Record<string, unknown>>, second: typeof first): string {
  const { error } = second;
  if (typeof error === 'string')
    return `repeated in a separate process, it threw ${excerpt(error.split('\n')[0] ?? '')}`;
  const [change] = diff(first, second);
  if (change === undefined) return 'the order of keys differs';
  return `${excerpt(change.path)} was ${excerpt(print(change.before))}, then ${excerpt(print(change.after))}`;
}

/** Returns the timer's name or the message's type. Both follow the state, so the search starts at the end. */
function kindOf(line: string): string {
  if (line.startsWith(START)) return 'start';
  if (line.startsWith('{"event":"timer"')) return line.slice(line.lastIndexOf('"timer":')).replace(/,"now":.*/, '');
  return /"type": ?"[^"]*"/.exec(line.slice(line.lastIndexOf('"message":{"src":')))?.[0] ?? '';
}
