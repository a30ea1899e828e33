/** Parses how long a continuous backup is kept. Here `6m` means minutes, but in restic it means months. */
import { ANY_DURATION, readDuration } from '../../../kernel/duration.ts';

/**
 * Largest number for which the unit `m` is refused as ambiguous. Nobody keeps a backup for so few minutes, and a larger
 * number is unlikely to mean months.
 */
const MONTHS_MAX = 36;
const DAYS_PER_MONTH = 30;

/**
 * @param what  names the flag or option
 * @throws ErrorClass  if the value is no duration, or may mean months
 */
export function readRetention(given: string, what: string, ErrorClass: new (message: string) => Error): number {
  const [, number, unit] = /^\s*([\d.]+)\s*(m)\s*$/i.exec(given) ?? [];
  const count = Number(number);
  const mayBeMonths = unit === 'M' ? count > 0 : count >= 1 && count <= MONTHS_MAX;
  if (!mayBeMonths) return readDuration(given, what, ANY_DURATION, ErrorClass);
  const remedy = `write ${count}min for minutes, or ${Math.ceil(count * DAYS_PER_MONTH)}d for months`;
  throw new ErrorClass(`${what} is '${given.trim()}', which could mean minutes or months: ${remedy}`);
}
