/** The findings that health rules report, and the formatting of the commands that their remedies suggest. */
import { argumentWords, posixWord } from '../../kernel/text/posix-shell.ts';

export interface Finding {
  /** A problem makes the cluster unhealthy. A note does not. */
  readonly level: 'problem' | 'note';
  /** Stable identifier for scripts. docs/operations/troubleshooting.md explains each. */
  readonly code: string;
  /** What is wrong, in one line. */
  readonly what: string;
  /** What to do about it. May have several lines. */
  readonly remedy: string;
  /** The members that are at fault, if the rule can name them. */
  readonly members?: readonly string[];
  /**
   * Distinguishes findings with the same code, so that the log does not deduplicate them. Default: the finding's
   * members.
   */
  readonly subject?: string;
  /** The log event and its fields, for a finding that has an event of its own. */
  readonly log?: { readonly event: string; readonly [field: string]: unknown };
}

export function problem(code: string, what: string, remedy: string): Finding {
  return { level: 'problem', code, what, remedy };
}

export function note(code: string, what: string, remedy: string): Finding {
  return { level: 'note', code, what, remedy };
}

export function isHealthy(findings: readonly Finding[]): boolean {
  return findings.every(({ level }) => level === 'note');
}

/** Formats the commands that a remedy suggests, with the options that connect them to the cluster. */
export interface Suggestions {
  /** Returns the full command line for a subcommand that connects to the cluster, such as `alarm disarm`. */
  client(command: string): string;
  /** The command that shows the help of `command`. */
  help(command: string): string;
  /** The command that starts a new member, which joins through `address` and optionally replaces another member. */
  join(address: string, replaces?: string): string;
  /** The command that discards the replica of `group` on `node`. */
  discard(group: number, node: string): string;
  /** The command that defragments the member at `address`. */
  defragment(address: string): string;
}

/**
 * Suggests commands for the reader of a member's page or log. Each names its store, because the default endpoint may
 * belong to another one.
 * @param clientAddress  empty for an embedded store, which commands reach through its directory
 */
export function suggestionsAt(clientAddress: string): Suggestions {
  const flags = clientAddress === '' ? ['--data', 'DIR'] : ['--endpoints', clientAddress];
  const line = (words: readonly string[]): string => words.map(posixWord).join(' ');
  return {
    client: (command) => `coterie ${command} ${line(flags)}`,
    help: (command) => `coterie ${command} --help`,
    join: (address, replaces) =>
      `coterie serve ${line(['--join', address, ...(replaces === undefined ? [] : ['--replace', replaces])])}`,
    discard: (group, node) => `coterie shards discard ${line(argumentWords([String(group), node], flags))}`,
    defragment: (address) => `etcdctl --endpoints ${posixWord(address)} defrag`,
  };
}
