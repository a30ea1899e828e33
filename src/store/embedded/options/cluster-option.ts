/** The options `cluster` and `listen` of `open()`. */

import { isRecord } from '../../../kernel/is-object.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { TlsOptions } from '../../../runtimes/host/tls/certificates.ts';
import { findTlsCause, toEndpoint } from '../../client/connection.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';

export interface ClusterSettings {
  /** The address of each instance, by name. */
  readonly members: ReadonlyMap<string, Endpoint>;
  /** Where this instance listens. */
  readonly listen: Endpoint;
}

interface ClusterOptions extends TlsOptions {
  readonly name?: string | undefined;
  readonly cluster?: Readonly<Record<string, string>> | undefined;
  readonly listen?: string | undefined;
}

/** Returns null for a store with a single member, which opens no port. */
export function toClusterSettings(options: ClusterOptions): ClusterSettings | null {
  const { name, cluster, listen } = options;
  if (cluster === undefined) return null;
  if (!isRecord(cluster) || Object.keys(cluster).length === 0) {
    const form = "an object with each instance's address, such as { a: 'host-a:2380' }";
    throw new InvalidArgumentError(`cluster must be ${form}: got ${describe(cluster)}`);
  }
  const members = new Map(Object.entries(cluster).map(([member, at]) => [member, toEndpoint(at)]));
  const address = name === undefined ? undefined : members.get(name);
  if (address === undefined) {
    const rule = `name must be one of the names in "cluster" (${[...members.keys()].join(', ')})`;
    throw new InvalidArgumentError(`${rule}: got ${describe(name)}. For a client that stores no data, call connect()`);
  }
  const cause = findTlsCause([...Object.values(cluster), listen ?? ''], { cert: options.cert });
  if (cause !== null && options.cert === undefined)
    throw new InvalidArgumentError(
      '"cluster" or "listen" has https://, but no certificate is set: pass cert, key and ca',
    );
  return { members, listen: listen === undefined ? address : toEndpoint(listen) };
}
