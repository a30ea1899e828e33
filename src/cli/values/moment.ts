/** Parses the times and revisions that a restore takes. A time needs a zone, so that every machine reads it alike. */
import { ANY_DURATION } from '../../kernel/duration.ts';
import type { Target } from '../../store/backup/restore/continuous/moment.ts';
import { wholeNumber } from '../arguments.ts';
import { UsageError } from '../command.ts';
import { parseDuration } from './duration.ts';

const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$/i;
const EXAMPLE = '2027-03-01T14:05:00Z';

/** Parses the value of `--at`. */
export function parseTarget(typed: string | undefined): Target {
  const text = typed?.trim() ?? 'latest';
  if (text === 'latest') return { type: 'latest' };
  if (/^\d+$/.test(text))
    return { type: 'revision', revision: wholeNumber(text, '--at', { min: 1, max: Number.MAX_SAFE_INTEGER }) };
  return { type: 'time', timeMs: parseTime(text, '--at', 'a revision') };
}

/** Parses the value of `--since`: a time, or a duration before `nowMs`. */
export function parseSince(typed: string, nowMs: number): number {
  const text = typed.trim();
  if (/^\d+[-:]/.test(text)) return parseTime(text, '--since', 'a duration');
  return nowMs - parseDuration(text, '--since', ANY_DURATION);
}

/** Digits below a millisecond are dropped, so that the result is never later than the text. */
function parseTime(text: string, flag: string, alternative: string): number {
  const [, date, minute, second = '00', fraction = '', zone] = TIME.exec(text) ?? [];
  const local = `${date}T${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}`;
  const localMs = Date.parse(`${local}Z`);
  // The comparison refuses a day such as February 30, which Date.parse accepts.
  if (Number.isNaN(localMs) || new Date(localMs).toISOString() !== `${local}Z`)
    throw new UsageError(`${flag} must be ${alternative}, or a time such as ${EXAMPLE}: got '${text}'`);
  if (zone === undefined) {
    const written = `${date}T${minute}:${second}${fraction === '' ? '' : `.${fraction}`}`;
    throw new UsageError(`${flag} needs a time zone: write ${written}Z for UTC, or an offset as in ${written}+01:00`);
  }
  const offset = /^[+-]/.test(zone) ? `${zone.slice(0, 3)}:${zone.slice(3).replace(':', '') || '00'}` : 'Z';
  const timeMs = Date.parse(local + offset);
  if (Number.isNaN(timeMs)) throw new UsageError(`the offset in ${flag} must be within 23:59 hours: got '${zone}'`);
  return timeMs;
}
