/** Parses how long a continuous backup is kept. Here `6m` means minutes, but in restic it means months. */
import { ANY_DURATION, readDuration } from '../../../kernel/duration.ts';

/** Nobody keeps a backup for so few minutes, and few count more months. */
const MONTHS_MAX = 36;
const DAYS_PER_MONTH = 30;

/**
 * Returns undefined, so that nothing is deleted, if the value may mean months.
 * @param what  names the flag or option
 */
export function readRetention(
  given: string,
  what: string,
  ErrorClass: new (message: string) => Error,
  onWarning: (message: string) => void,
): number | undefined {
  const [, number, unit] = /^\s*([\d.]+)\s*(m)\s*$/i.exec(given) ?? [];
  const count = Number(number);
  const ambiguous = `${what} is '${given.trim()}', which could mean minutes or months`;
  const remedy = `write ${count}min for minutes, or ${Math.ceil(count * DAYS_PER_MONTH)}d for months`;
  if (unit === 'M' && count > 0) throw new ErrorClass(`${ambiguous}: ${remedy}`);
  const keepMs = readDuration(given, what, ANY_DURATION, ErrorClass);
  if (!(count >= 1 && count <= MONTHS_MAX)) return keepMs;
  onWarning(`${ambiguous}, so nothing is deleted from the backup: ${remedy}`);
  return undefined;
}
