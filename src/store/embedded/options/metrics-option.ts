/** The `metrics` option of `open()`. */

import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';

type MetricsOption = number | { readonly port: number; readonly host?: string | undefined } | false | undefined;

const OPTIONS: OptionTypes<Extract<MetricsOption, object>> = { port: 'number', host: 'string' };
const PORT_MAX = 65_535;

/** Returns null if the metrics have no port of their own. */
export function toMetricsEndpoint(given: MetricsOption): Endpoint | null {
  if (given === undefined || given === false) return null;
  const options = typeof given === 'number' ? { port: given } : given;
  if (typeof options !== 'object' || options === null)
    throw new InvalidArgumentError(
      `metrics must be a port such as 9464, { port, host } or false: got ${describe(given)}`,
    );
  checkOptions('"metrics"', options, OPTIONS);
  const { port, host = '127.0.0.1' } = options;
  if (!Number.isInteger(port) || port < 1 || port > PORT_MAX)
    throw new InvalidArgumentError(
      `the port of the metrics must be a whole number from 1 to ${PORT_MAX}: got ${describe(port)}`,
    );
  if (host === '')
    throw new InvalidArgumentError(`metrics.host must be an address such as "0.0.0.0": got ${describe(host)}`);
  return { host, port };
}
