import type { History } from '../store/server/retention.ts';
import type { UpkeepOptions } from '../store/server/upkeep.ts';
import { type Arguments, wholeNumber } from './arguments.ts';
import { type Flag, UsageError } from './command.ts';

export const UPKEEP_FLAGS: Readonly<Record<string, Flag>> = {
  'keep-history': {
    value: 'TIME|N',
    help: 'compact by itself all but the last 1h, or N revisions (default: keep all)',
  },
  quota: { value: 'BYTES', help: 'raise NOSPACE and refuse writes when the data take more, as 2GiB (default: none)' },
};

const SECONDS_OF = new Map(Object.entries({ s: 1, m: 60, h: 3_600, d: 86_400 }));

export function upkeepOf(given: Arguments): UpkeepOptions {
  const history = given.text('keep-history');
  return {
    keepHistory: history === undefined ? undefined : historyOf(history),
    quotaBytes: given.bytes('quota', { min: 1 }),
  };
}

function historyOf(typed: string): History {
  if (!/^\d+$/.test(typed)) return { seconds: secondsOf(typed, '--keep-history') };
  return { revisions: wholeNumber(typed, '--keep-history', { min: 1, max: Number.MAX_SAFE_INTEGER }) };
}

export function secondsOf(typed: string, what: string): number {
  const [, digits, unit = ''] = /^(\d{1,6})([smhd])$/.exec(typed) ?? [];
  const seconds = Number(digits) * (SECONDS_OF.get(unit) ?? 0);
  if (seconds > 0) return seconds;
  throw new UsageError(`${what} is a time with its unit, as in 30s, 15m, 1h or 7d: got '${typed}'`);
}
