import { type Endpoint, parseEndpoint } from '../runtimes/host/endpoint.ts';
import { checkNewName } from '../store/machine/member-checks.ts';
import { UsageError } from './command.ts';

/** Reads `host:port`; an IPv6 host stands in brackets. `what` names it in the error that anything else gets. */
export function parseHostPort(given: string, what: string, example = '127.0.0.1:2379'): Endpoint {
  const endpoint = parseEndpoint(given);
  if (endpoint !== null) return endpoint;
  const ports = /:\d+$/.test(given) ? ', with a port from 1 to 65535' : '';
  throw new UsageError(`${what} is host:port, as in ${example}${ports}: got '${given}'`);
}

/** Reads a member's name. It may become a directory's name, so it is more restricted than the store requires. */
export function parseMemberName(given: string, flag: string): string {
  if (!/^[\w.-]+$/.test(given))
    throw new UsageError(`${flag} is made of letters, digits, '.', '_' and '-': got '${given}'`);
  const problem = checkNewName(given);
  if (problem !== null) throw new UsageError(`${flag}: ${problem}`);
  return given;
}

/** Reads `name=host:port,…`. */
export function parseCluster(given: string): Map<string, Endpoint> {
  const cluster = new Map<string, Endpoint>();
  for (const part of given.split(',')) {
    const [, name, at] = /^([\w.-]+)=(.+)$/.exec(part.trim()) ?? [];
    if (name === undefined || at === undefined) {
      throw new UsageError(`--cluster is name=host:port,…, as in a=127.0.0.1:2380,b=127.0.0.1:12380: got '${part}'`);
    }
    if (cluster.has(name)) throw new UsageError(`--cluster names '${name}' twice: give each member a name of its own`);
    cluster.set(parseMemberName(name, '--cluster'), parseHostPort(at, `--cluster's ${name}`));
  }
  return cluster;
}
