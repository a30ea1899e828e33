/**
 * Shrinks the faults of a failed run by running its seed again with fewer of them.
 *
 * Removing a fault shifts the timing of all that follows, so a fault that cannot be removed at first often can be later.
 * The search therefore removes large groups first, and repeats until nothing more can be removed.
 */
import { fewer, fewerFaults, type Minimisation } from '../../../runtimes/sim/minimise.ts';
import type { PlannedFault, RunFailure, RunRecord } from '../run-record.ts';
import { isCondition, machinesOf } from './faults.ts';
import { withoutNumbers } from './without-numbers.ts';

type Faults = readonly PlannedFault[];
type Rerun = (faults: Faults) => Promise<RunRecord>;

export interface Shrunk {
  /** The run with the fewest faults that fails in the same way. */
  readonly run: RunRecord;
  readonly runs: number;
  /** False if the budget ran out while more faults might still have been removable. */
  readonly isComplete: boolean;
}

/** Bounds the total cost of the runs, in the units of `workOf`. A bound on real time would make reports differ. */
const WORK_MAX = 2_000_000;
/** An idle machine costs about as much in this virtual time as one recorded event does. */
const IDLE_MS_PER_EVENT = 20;

export async function shrinkFaults(run: RunRecord, rerun: Rerun, runsMax: number): Promise<Shrunk> {
  const search = new Search(run, rerun, runsMax);
  await search.shrink();
  return search;
}

class Search implements Shrunk {
  run: RunRecord;
  runs = 0;
  isComplete = true;
  readonly #rerun: Rerun;
  readonly #runsMax: number;
  readonly #signature: string | null;
  readonly #rejected = new Set<string>();
  #faults: Faults;
  #work = 0;
  #isExhausted = false;

  constructor(run: RunRecord, rerun: Rerun, runsMax: number) {
    this.run = run;
    this.#faults = run.faults;
    this.#rerun = rerun;
    this.#runsMax = runsMax;
    this.#signature = signatureOf(run.failure);
  }

  async shrink(): Promise<void> {
    if (await this.#try([])) return;
    await this.#dropUnstarted();
    for (const group of this.#groupedBy(({ type }) => type)) if (await this.#try(group)) break;
    for (let before: Faults = []; before !== this.#faults;) {
      before = this.#faults;
      await this.#drive(fewer(this.#groupedBy(({ type }) => type)), (groups) => this.#inOrder(groups.flat()));
      const byMachine = this.#groupedBy((fault) => machinesOf(fault).toSorted().join());
      await this.#drive(fewer(byMachine), (groups) => this.#inOrder(groups.flat()));
      await this.#dropUnstarted();
      await this.#drive(fewer(this.#faults), (faults) => faults);
    }
    this.isComplete = !this.#isExhausted;
    const conditions = this.#faults.filter(isCondition);
    const others = this.#faults.filter((fault) => !isCondition(fault));
    await this.#drive(fewerFaults(others), (faults) => [...conditions, ...faults]);
  }

  /**
   * Removes the faults that never started. This still needs a rerun, because such a fault sets the time at which
   * `healed` resolves.
   */
  async #dropUnstarted(): Promise<void> {
    const started = new Set(
      this.run.events.flatMap((event) => (event.type === 'fault' && 'id' in event.fault ? [event.fault.id] : [])),
    );
    const faults = this.#faults.filter((fault) => isCondition(fault) || started.has(fault.id));
    if (faults.length < this.#faults.length) await this.#try(faults);
  }

  #groupedBy(keyOf: (fault: PlannedFault) => string): Faults[] {
    const groups = [...Map.groupBy(this.#faults, keyOf).values()];
    return groups.length > 1 ? groups : [];
  }

  /** Sorts faults into their original order, which breaks ties between faults that start at the same time. */
  #inOrder(faults: Faults): Faults {
    return this.#faults.filter((fault) => faults.includes(fault));
  }

  async #drive<T>(search: Minimisation<T>, faultsOf: (candidate: T) => Faults): Promise<void> {
    let next = search.next();
    while (!next.done && !this.#isExhausted) next = search.next(await this.#try(faultsOf(next.value)));
  }

  /** Returns whether the run fails in the same way with these faults, and keeps them if so. */
  async #try(faults: Faults): Promise<boolean> {
    const key = JSON.stringify(faults);
    if (this.#rejected.has(key)) return false;
    if (this.runs >= this.#runsMax || this.#work >= WORK_MAX) this.#isExhausted = true;
    if (this.#isExhausted) return false;
    const run = await this.#rerun(faults);
    this.runs += 1;
    this.#work += workOf(run);
    if (signatureOf(run.failure) !== this.#signature) {
      this.#rejected.add(key);
      return false;
    }
    this.run = { ...run, faults };
    this.#faults = faults;
    return true;
  }
}

function workOf({ events, failure, members }: RunRecord): number {
  const lengthMs = failure?.atMs ?? events.at(-1)?.atMs ?? 0;
  return events.length + ((members.length + 1) * lengthMs) / IDLE_MS_PER_EVENT;
}

/** The line and column of a stack frame outside Node itself. */
const FRAME_POSITION = /^\s+at (?!.*\bnode:).*(:\d+:\d+)\)?$/m;

/**
 * Returns what two failures share if they show the same bug: the kind, the first line of the error without its numbers
 * and ids, and where it was thrown. Further lines hold data, such as a diff. The position distinguishes assertions
 * that have the same generated message.
 */
function signatureOf(failure: RunFailure | null): string | null {
  if (failure === null) return null;
  const { kind, summary, cause } = failure;
  const [firstLine = ''] = summary.split('\n', 1);
  const stack = kind !== 'unfinished' && cause instanceof Error ? String(cause.stack) : '';
  return `${kind} ${withoutNumbers(firstLine)} ${FRAME_POSITION.exec(stack)?.[1] ?? ''}`;
}
