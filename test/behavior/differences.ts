/** Where a program is meant to behave differently than on a release. */
import { MODES, type Mode, type Outcomes } from './programs.ts';

export interface Difference {
  readonly program: string;
  readonly versions: readonly string[];
  readonly modes: readonly Mode[];
  /** The outcomes that differ, as the working tree must give them. */
  readonly now: Outcomes;
  readonly reason: string;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    program: 'bursts of reads that are followed by work',
    versions: ['0.7'],
    modes: ['embedded'],
    now: { first: { ok: 2_000 }, second: { ok: 2_000 } },
    reason: "0.7 measured the program's own work as congestion, and shed reads.",
  },
  {
    program: 'a burst of writes on a disk that stalls for most of the timeout',
    versions: ['0.7'],
    modes: ['embedded'],
    now: { errors: { ok: 8_000 }, stored: 8_000 },
    reason: '0.7 shed writes that had time to succeed.',
  },
  {
    program: 'more large writes at once than the leader queues for its clients',
    versions: ['0.7'],
    modes: ['embedded', 'shared'],
    now: { errors: { ok: 25 }, exists: false },
    reason: "A store of one member refuses none of its own process's calls as overloaded.",
  },
  {
    program: "a put and a delete behind another caller's writes, which it aborts during a stall",
    versions: ['0.7'],
    modes: MODES,
    now: { value: null },
    reason: '0.7 sent the delete before the put.',
  },
  {
    program: 'a watch that is followed by a put, behind many reads',
    versions: ['0.7'],
    modes: MODES,
    now: { event: 'first' },
    reason: 'On 0.7 the watch started late, and missed the put.',
  },
  {
    program: 'a bulk update of entries that another program has formatted',
    versions: ['0.7'],
    modes: MODES,
    now: { changed: 0, text: '{ "a": 1 }' },
    reason: 'updateMany compared texts, so it wrote entries whose JSON value was the same.',
  },
  {
    program: 'a short and a long timeout in a stall',
    versions: ['0.7'],
    modes: ['embedded', 'shared'],
    now: { short: { unknownOutcome: 1 }, long: { ok: 1 } },
    reason: 'open() had no timeoutMs, and warned of it as an unknown option.',
  },
  {
    program: 'a delete and an update with a filter that excludes the entry',
    versions: ['0.7', '0.8'],
    modes: MODES,
    now: { calls: { invalidArgument: 2 }, values: ['"old"', '"old"'] },
    reason: 'The writes ignored the filter, and so deleted and overwrote entries that it excluded.',
  },
];
