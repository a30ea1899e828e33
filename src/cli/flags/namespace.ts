/**
 * `--namespace`, which confines a command to the keys under a prefix, and its rejection by commands that do not support
 * it.
 */
import { splitList } from '../../runtimes/host/net/endpoint.ts';
import { monitoredNamespacesProblem, prefixProblem } from '../../store/api/namespace-prefix.ts';
import type { Arguments } from '../arguments.ts';
import { type Command, type Flag, UsageError } from '../command.ts';

export const NAMESPACE_FLAG: Readonly<Record<string, Flag>> = {
  namespace: {
    value: 'PREFIX',
    help: 'Work inside this namespace: a key prefix that ends in /, such as tenants/acme/',
    isSetting: true,
    // `parseNamespace` rejects the empty value, like any prefix without a final slash. So an empty variable does not
    // count as unset, which would widen the command to the whole store.
    mayBeEmpty: true,
  },
};

export const MONITORED_NAMESPACES_FLAG: Readonly<Record<string, Flag>> = {
  'monitored-namespaces': {
    value: 'PREFIX,…',
    help: 'Namespaces whose queues /metrics and the cluster page also cover',
  },
};

/** The first words of the commands that reach a store's data without `--endpoints`. */
const WITHOUT_ENDPOINTS = new Set(['call', 'member', 'migrate', 'restore', 'snapshot']);

/**
 * Commands that change nothing and print no values, and so may ignore a namespace from the environment or config file.
 */
const REPORTS = new Set([
  ...['status', 'doctor', 'shards', 'member list', 'alarm list', 'snapshot status'],
  ...['auth status', 'user list', 'user get', 'role list', 'role get'],
]);

export function parseNamespace(given: Arguments): string | undefined {
  const prefix = given.text('namespace');
  const problem = prefix === undefined ? null : prefixProblem(prefix);
  if (problem !== null) throw new UsageError(`--namespace ${problem}`);
  return prefix;
}

/** Returns the variable that keeps the `coterie` commands of a child process in this command's namespace. */
export function namespaceEnvironment(given: Arguments): Readonly<Record<string, string>> {
  const prefix = parseNamespace(given);
  return prefix === undefined ? {} : { COTERIE_NAMESPACE: prefix };
}

/**
 * Parses and validates a list of namespace prefixes.
 *
 * @param what  the flag or variable, for errors
 */
export function parseMonitoredNamespaces(typed: string | undefined, what: string): string[] {
  const prefixes = splitList(typed ?? '');
  const problem = monitoredNamespacesProblem(prefixes);
  if (problem !== null) throw new UsageError(`${what} ${problem}`);
  return prefixes;
}

/**
 * Wraps a store-wide command so that it rejects `--namespace`, because ignoring it would affect more keys than the user
 * expects. The wrapper has a hidden flag for this, so the help must come from the original command.
 */
export function refusingNamespace(command: Command): Command {
  const { name, flags } = command;
  const reachesStore = 'endpoints' in flags || WITHOUT_ENDPOINTS.has(name.replace(/ .*/, ''));
  if (!reachesStore || 'namespace' in flags) return command;
  return {
    ...command,
    flags: { ...flags, namespace: { value: 'PREFIX', help: '', isHidden: true, isSetting: !REPORTS.has(name) } },
    async run(given, terminal) {
      if (!given.has('namespace')) return command.run(given, terminal);
      throw new UsageError(`${name} acts on the whole store, not inside a namespace: run it without --namespace`);
    },
  };
}
