/** Parses the times and revisions that a restore takes. */
import { ANY_DURATION } from '../../kernel/duration.ts';
import type { Target } from '../../store/backup/restore/continuous/moment.ts';
import { parseTime } from '../../store/client/kv/options/parse-time.ts';
import { wholeNumber } from '../arguments.ts';
import { UsageError } from '../command.ts';
import { parseDuration } from './duration.ts';

/** Parses the value of `--at`. */
export function parseTarget(typed: string | undefined): Target {
  const text = typed?.trim() ?? 'latest';
  if (text === 'latest') return { type: 'latest' };
  if (/^\d+$/.test(text))
    return { type: 'revision', revision: wholeNumber(text, '--at', { min: 1, max: Number.MAX_SAFE_INTEGER }) };
  return { type: 'time', timeMs: timeIn(text, '--at', 'a revision') };
}

/** Parses the value of `--since`: a time, or a duration before `nowMs`. */
export function parseSince(typed: string, nowMs: number): number {
  const text = typed.trim();
  if (/^\d+[-:]/.test(text)) return timeIn(text, '--since', 'a duration');
  return nowMs - parseDuration(text, '--since', ANY_DURATION);
}

function timeIn(text: string, flag: string, alternative: string): number {
  const parsed = parseTime(text, flag, alternative);
  if (typeof parsed === 'string') throw new UsageError(parsed);
  return parsed;
}
