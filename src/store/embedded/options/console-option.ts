/** The `console` option of `open()`. */

import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { ConsoleMode } from '../../api/console.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';

export interface OpenConsoleOptions {
  /**
   * The port of the console. 0 picks a free one. It is required without `cluster`. With `cluster` and no port, these
   * options apply to the console on the instance's own port.
   */
  readonly port?: number | undefined;
  /**
   * The address at which `port` listens. Any other than loopback needs `cert` and `key`, or `insecure`. With TLS and
   * without authentication, a browser needs a certificate from `ca`, unless `allowAnonymous` is set. Default: `127.0.0.1`.
   */
  readonly host?: string | undefined;
  /** Allows changing jobs, queues and crons, editing keys and revoking leases. Default: false. */
  readonly allowWrites?: boolean | undefined;
  /**
   * Called with the console's URL before `open()` resolves, if `port` is set. With `shared`, it is called whenever
   * this process becomes the owner.
   */
  readonly onListening?: ((url: string) => void) | undefined;
}

/** The option as plain data, which can be passed to a member's thread. */
export interface ConsoleSettings {
  /** Whether the console is off, read-only or writable. Undefined if the option was not given. */
  readonly mode: ConsoleMode | undefined;
  /** The console's own address, or null if it has no port of its own. */
  readonly at: Endpoint | null;
}

const OPTIONS: OptionTypes<OpenConsoleOptions> = {
  port: 'number',
  host: 'string',
  allowWrites: 'boolean',
  onListening: 'function',
};
const PORT_MAX = 65_535;

export function toConsoleSettings(
  given: number | false | OpenConsoleOptions | undefined,
  hasCluster: boolean,
): ConsoleSettings {
  if (given === undefined || given === false) return { mode: given === false ? 'off' : undefined, at: null };
  const options = typeof given === 'number' ? { port: given } : given;
  if (typeof options !== 'object' || options === null)
    throw new InvalidArgumentError(
      `console must be a port such as 8080, { port, host, allowWrites } or false: got ${describe(given)}`,
    );
  checkOptions('"console"', options, OPTIONS);
  const { port, host = '127.0.0.1', allowWrites = false }: OpenConsoleOptions = options;
  if (host === '')
    throw new InvalidArgumentError(`console.host must be an address such as "127.0.0.1": got ${describe(host)}`);
  const mode = allowWrites ? 'write' : 'read';
  if (port === undefined && options.host !== undefined)
    throw new InvalidArgumentError('console.host is the address of a port of its own: also set console.port');
  if (port === undefined && hasCluster) return { mode, at: null };
  if (port === undefined || !Number.isInteger(port) || port < 0 || port > PORT_MAX)
    throw new InvalidArgumentError(
      `the console's port must be a whole number from 0 to ${PORT_MAX}: got ${describe(port)}`,
    );
  return { mode, at: { host, port } };
}
