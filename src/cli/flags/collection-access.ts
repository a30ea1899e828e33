/** The arguments that the `collection` commands share. */
import { existsSync, statSync } from 'node:fs';
import { argumentWords, shellLine } from '../../runtimes/host/shell/words.ts';
import type { Namespace } from '../../store/facade/store.ts';
import { reservedFor } from '../../store/recipes/collection/transfer/reserved-keys.ts';
import type { Arguments } from '../arguments.ts';
import { CommandFailure, UsageError } from '../command.ts';
import { SuggestedCommands } from '../output/suggestions.ts';
import type { Terminal } from '../terminal.ts';

/** Returns the PREFIX of an export or an import. */
export function parseTransferredPrefix(given: Arguments): string {
  const prefix = given.at(0);
  // The empty prefix is a valid collection, but may come from an unset variable. --overwrite would then replace
  // unrelated keys.
  if (prefix === '' && given.has('overwrite') && !given.has('namespace'))
    throw new UsageError('with --overwrite, PREFIX must not be empty, except inside a --namespace');
  const owner = reservedFor(prefix);
  if (owner === null) return prefix;
  throw new UsageError(`PREFIX must be that of a collection, but '${prefix}' is reserved for ${owner}: use a backup`);
}

/** Returns the optional FILE, or null for standard input or output. */
export function parseFile(given: Arguments): string | null {
  const [file = '-'] = given.from(1);
  return ['-', '/dev/stdin', '/dev/stdout'].includes(file) ? null : file;
}

/**
 * Returns a signal that Ctrl-C aborts with an error that states `outcome`. Returns undefined if FILE is a named pipe or
 * a device: a blocked read or write on it cannot be cancelled, so Ctrl-C must kill the process.
 */
export function interruptionSignal(given: Arguments, terminal: Terminal, outcome: string): AbortSignal | undefined {
  const file = parseFile(given);
  if (file !== null && existsSync(file) && !statSync(file).isFile()) return undefined;
  const interrupted = new AbortController();
  void terminal.interrupted().then(() => interrupted.abort(new CommandFailure(`interrupted: ${outcome}`)));
  return interrupted.signal;
}

/** Formats a `collection` command for the same store and user, and for `namespace` inside the selected one. */
export function collectionCommand(given: Arguments, name: string, prefix: string, namespace = ''): string {
  const suggest = new SuggestedCommands(given);
  const command = `collection ${name} ${shellLine(argumentWords([prefix]))}`;
  if (namespace === '') return suggest.inNamespace(command);
  const flag = shellLine(['--namespace', (given.text('namespace') ?? '') + namespace]);
  return suggest.onStore(command.replace(/(?= -- )|$/, () => ` ${flag}`));
}

/** Returns a "did you mean" hint if PREFIX seems to lack its final slash, or else null. */
export async function missingSlashHint(store: Namespace, prefix: string): Promise<string | null> {
  if (!/[\p{L}\p{N}]$/u.test(prefix)) return null;
  for await (const _ of store.range({ prefix: `${prefix}/` }, { keysOnly: true, limit: 1 }))
    return `PREFIX is '${prefix}', but the store has keys below '${prefix}/': did you mean '${prefix}/'?`;
  return null;
}
