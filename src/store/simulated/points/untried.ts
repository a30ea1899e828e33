import { pluralize } from '../../../kernel/text/pluralize.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { FAULT_KINDS, type FaultKind } from '../../../runtimes/sim/swarm.ts';
import { LONG_FAULT_MS_MAX } from '../faults/aimed.ts';
import type { TrackedRun } from '../run-record.ts';
import type { PointFault } from './calls.ts';
import type { PointSettings } from './options.ts';

type Kinds = readonly (readonly [fault: PointFault, name: string])[];

const DEFAULT_KINDS: Kinds = [
  ['crashBefore', 'crashes'],
  ['lostReply', 'lost replies'],
];
const KINDS_OF_ALL_FAULTS: Kinds = [
  ['lostCall', 'lost calls'],
  ['pauseBefore', 'pauses'],
  ['lateCall', 'late calls'],
  ['overtakenCall', 'overtaken calls'],
  ['unansweredCall', 'unanswered calls'],
];
const ALL_KINDS: Kinds = [...DEFAULT_KINDS, ...KINDS_OF_ALL_FAULTS, ['wrongClock', 'wrong clocks']];
/** The kinds of random fault that can be long. */
const LONG_KINDS: readonly FaultKind[] = ['crashes', 'pauses', 'partitions'];
const KEYS_SHOWN_MAX = 3;

/** Describes the faults that a passing search has not tried, over all of its seeds. */
export class Untried {
  readonly #longTtlKeys = new Set<string>();
  #seedCount = 0;
  #pauseMsMax = 0;
  #hasReads = false;
  #hasSeveralMachines = false;
  #hasSeveralCallers = false;

  addRun({ longTtlKeys, pauseMsMax, hasReads, machines, calls }: TrackedRun): void {
    for (const key of longTtlKeys) this.#longTtlKeys.add(key);
    this.#seedCount += 1;
    this.#pauseMsMax = Math.max(this.#pauseMsMax, pauseMsMax);
    this.#hasReads ||= hasReads;
    this.#hasSeveralMachines ||= machines.size > 1;
    this.#hasSeveralCallers ||= new Set(calls.map(({ machine }) => machine)).size > 1;
  }

  describe({ faults, allFaults }: PointSettings): string {
    const omitted = namesOfMissing(DEFAULT_KINDS, faults).join(', ');
    const optional = namesOfMissing(KINDS_OF_ALL_FAULTS, faults).join(', ');
    const hasPauses = faults.includes('pauseBefore') && this.#pauseMsMax > 0;
    const parts = [
      omitted !== '' && `${omitted} (not in faultKinds)`,
      optional !== '' && (allFaults ? optional : `${optional} (use faultPoints: { allFaults: true })`),
      !faults.includes('wrongClock') && 'wrong clocks (add wrongClocks: true)',
      this.#hasSeveralMachines && this.#seedCount === 1 && 'other seeds (use seeds: 5 if instances compete)',
      hasPauses && `pauses of more than ${this.#pauseMsMax / 1_000} seconds`,
      hasPauses && this.#describeExpiry(),
      this.#hasReads && 'failed reads of the store',
      'error responses',
      'partitions that cut off a running machine',
      'clock steps',
      'two faults in one run',
    ];
    return describeParts(parts);
  }

  /**
   * Describes what remains untried, apart from what the long random faults of `thorough` have covered.
   * @param settings  null if no fault point was tried
   */
  describeAfterRandomFaults(settings: PointSettings | null, kinds: readonly FaultKind[]): string {
    const faults = settings?.faults ?? [];
    const atPoints = namesOfMissing(ALL_KINDS, faults);
    const random = FAULT_KINDS.filter((kind) => !kinds.includes(kind));
    const hasPauses = faults.includes('pauseBefore');
    const longestMs = Math.max(LONG_FAULT_MS_MAX, hasPauses ? this.#pauseMsMax : 0);
    const hasLongFaults = LONG_KINDS.some((kind) => kinds.includes(kind));
    return describeParts([
      settings === null ? 'fault points' : atPoints.length > 0 && `some fault points (${atPoints.join(', ')})`,
      random.length > 0 && `the random faults that faultKinds omits (${random.join(', ')})`,
      this.#hasSeveralCallers && 'the fault points of other seeds',
      hasLongFaults ? `faults of more than ${longestMs / 1_000} seconds` : 'long faults',
      hasPauses && this.#describeExpiry(),
      'error responses',
    ]);
  }

  #describeExpiry(): string | false {
    if (this.#longTtlKeys.size === 0) return false;
    const keys = [...this.#longTtlKeys];
    const shown = keys.slice(0, KEYS_SHOWN_MAX).map(printable);
    const rest = keys.length > shown.length ? [pluralize(keys.length - shown.length, 'more key')] : [];
    const names = new Intl.ListFormat('en').format([...shown, ...rest]);
    return `the expiry of ${names} (the TTL outlasted the pause: use a shorter TTL in the test)`;
  }
}

function namesOfMissing(kinds: Kinds, faults: readonly PointFault[]): string[] {
  return kinds.flatMap(([fault, name]) => (faults.includes(fault) ? [] : name));
}

function describeParts(parts: readonly (string | false)[]): string {
  return `not tried: ${parts.filter(Boolean).join(', ')}`;
}
