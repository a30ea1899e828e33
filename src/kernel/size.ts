import { commaProblem, DECIMAL, scaled } from './quantity.ts';

const MIB = 2 ** 20;
const SIZE = new RegExp(`^(${DECIMAL})\\s*([a-z]*)$`, 'i');

const UNITS = new Map<string, number>([
  ...['', 'b', 'byte', 'bytes'].map((unit) => [unit, 1] as const),
  ...['k', 'm', 'g', 't', 'p'].flatMap((prefix, index) => [
    [`${prefix}b`, 1_000 ** (index + 1)] as const,
    [`${prefix}i`, 1_024 ** (index + 1)] as const,
    [`${prefix}ib`, 1_024 ** (index + 1)] as const,
  ]),
]);

/**
 * Parses `65536`, `2GB`, `2Gi` or `1.5 GiB` into a number of bytes, rounded down.
 * @param what  names the flag or option in the error
 */
export function readSize(
  given: string,
  what: string,
  { min }: { readonly min: number },
  Failure: new (message: string) => Error,
): number {
  const examples = min >= MIB ? `${Math.ceil(min / MIB)}MiB or 2GB` : '65536, 64MiB or 2GB';
  const refuse = (why: string): Error =>
    new Failure(`${what} must be a size, such as ${examples}: got '${given}'; ${why}`);
  const [, number, unit = ''] = SIZE.exec(given.trim()) ?? [];
  if (number === undefined) throw refuse(commaProblem(given) ?? 'write a number without a sign, then the unit');
  const bytesPerUnit = UNITS.get(unit.toLowerCase());
  if (bytesPerUnit === undefined) throw refuse(unitProblem(number, unit));
  const bytes = scaled(number, bytesPerUnit);
  // Reject a decimal point in a byte count: in some countries `1.000` means one thousand.
  if (bytesPerUnit === 1 && number.includes('.')) throw refuse('a number of bytes must not have a decimal point');
  if (bytes < min) throw refuse(min % MIB === 0 ? `the minimum is ${min / MIB}MiB` : `the minimum in bytes is ${min}`);
  if (!(bytes <= Number.MAX_SAFE_INTEGER)) throw refuse(`the maximum in bytes is ${Number.MAX_SAFE_INTEGER}`);
  return Math.floor(bytes);
}

/**
 * Explains why a unit is rejected. A unit such as `G` is ambiguous: `2G` is 2 * 10^9 bytes to Kubernetes, and 2 * 2^30
 * to Docker and systemd.
 */
function unitProblem(number: string, unit: string): string {
  if (!UNITS.has(`${unit.toLowerCase()}ib`))
    return `unknown unit '${unit}', expected B, kB, MB, GB, TB, KiB, MiB, GiB or TiB`;
  const size = `${number}${unit.toUpperCase()}`;
  return `'${unit}' is ambiguous, so write ${size}B for powers of 1000 or ${size}iB for powers of 1024`;
}

const DECIMAL_UNITS = ['B', 'kB', 'MB', 'GB', 'TB'] as const;

/** Formats a size in the decimal unit that suits it: `512 B`, `32.8 kB` or `1.5 GB`. */
export function formatBytes(bytes: number, smallestUnit: (typeof DECIMAL_UNITS)[number] = 'B'): string {
  const power = DECIMAL_UNITS.findLastIndex((unit, at) => unit === smallestUnit || bytes >= 1_000 ** at);
  return power === 0 ? `${bytes} B` : `${(bytes / 1_000 ** power).toFixed(1)} ${DECIMAL_UNITS[power]}`;
}
