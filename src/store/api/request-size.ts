/** The limit on the size of a request: its default, the bounds of its setting, and how errors name it. */
import { readSize } from '../../kernel/size.ts';

const KIB = 2 ** 10;
const MIB = 2 ** 20;

/** etcd's default for `--max-request-bytes`. */
export const REQUEST_BYTES_DEFAULT: number = 1.5 * MIB;
/**
 * The highest allowed request size limit. It keeps a log entry, and an event with its previous value, well within the
 * 64 MiB of a message between members.
 */
export const REQUEST_BYTES_HIGHEST: number = 16 * MIB;
/**
 * The lowest allowed request size limit: a lower value is probably a number without its unit. `coterie etcd` accepts
 * any value, as etcd does.
 */
const REQUEST_BYTES_LOWEST = 64 * KIB;

/** Advice on raising the request size limit for a CLI command with `--data`, which has no flag for it. */
export const DIRECTORY_LIMIT_ADVICE =
  'With --data, only a running program that shares the directory can raise the limit, with maxRequestBytes of open()';

/**
 * Parses the setting of `open()` or `coterie serve`.
 * @param what  names the option or flag in the error
 */
export function readRequestBytesMax(given: string, what: string, Failure: new (message: string) => Error): number {
  const bytes = readSize(given, what, { min: 0 }, Failure);
  if (bytes >= REQUEST_BYTES_LOWEST && bytes <= REQUEST_BYTES_HIGHEST) return bytes;
  const range = `from ${formatLimit(REQUEST_BYTES_LOWEST)} to ${formatLimit(REQUEST_BYTES_HIGHEST)}`;
  throw new Failure(`${what} must be ${range}, such as 8MiB: got '${given}'`);
}

/**
 * Names the limit and its setting, for a `requestTooLarge` error.
 * @param bytesMax  undefined if the server does not announce its limit
 * @param isCommand  whether the caller is a command that has opened a data directory
 */
export function describeRequestLimit(bytesMax: number | undefined, isCommand: boolean = false): string {
  if (isCommand) {
    const limit = `the limit is ${formatLimit(bytesMax ?? REQUEST_BYTES_DEFAULT)}`;
    return bytesMax === REQUEST_BYTES_HIGHEST ? limit : `${limit}. ${DIRECTORY_LIMIT_ADVICE}`;
  }
  if (bytesMax === undefined)
    return `the limit is ${formatLimit(REQUEST_BYTES_DEFAULT)} unless the server sets another with --max-request-bytes`;
  const limit = `the limit is ${formatLimit(bytesMax)}`;
  if (bytesMax === REQUEST_BYTES_HIGHEST)
    return `${limit}, the most that maxRequestBytes or --max-request-bytes allows`;
  const setting = 'maxRequestBytes of open(), or --max-request-bytes on every member';
  return `${limit}. You can raise it to up to ${formatLimit(REQUEST_BYTES_HIGHEST)} with ${setting}`;
}

function formatLimit(bytes: number): string {
  if (bytes % (MIB / 2) === 0) return `${bytes / MIB} MiB`;
  return bytes % KIB === 0 ? `${bytes / KIB} KiB` : `${bytes} bytes`;
}
