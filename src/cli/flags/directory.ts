/** `--data`, with which a command uses a data directory in place of endpoints. */
import { existsSync } from 'node:fs';
import { parseEndpoint } from '../../runtimes/host/net/endpoint.ts';
import { flagWords, shellLine } from '../../runtimes/host/shell/words.ts';
import type { Arguments } from '../arguments.ts';
import { type Command, type Flag, UsageError } from '../command.ts';

/**
 * The `--data` flag. It is read only from the command line, because `$COTERIE_DATA` and `data` in a config file name a
 * server's directory.
 */
export const DIRECTORY_FLAG: { readonly data: Flag } = {
  data: { value: 'DIR', help: 'Use the embedded store in this data directory, in place of --endpoints' },
};

const CREDENTIAL_FLAGS = ['user', 'ca', 'cert', 'key', 'crl'];
/** Matches `./data`, `/srv/data`, `~/data`, `var/data` and `C:\data`, but no URL. */
const PATH = /^[.~]|^(?:[a-z]:)?[^:]*[/\\][^:]*$/i;

/**
 * Returns whether a command's `--data` selects an embedded store. In `serve`, `doctor` and others it has another
 * meaning.
 */
export function takesDirectory({ flags: { data } }: Command): boolean {
  return data === DIRECTORY_FLAG.data;
}

/**
 * Rejects connection flags that are combined with `--data` on the command line. Those from the environment or config
 * file are ignored.
 */
export function checkDirectoryFlag(given: Arguments): void {
  const directory = given.text('data');
  if (directory === undefined) return;
  if (given.isTyped('endpoints')) throw new UsageError('--data cannot be combined with --endpoints: give only one');
  const flag = CREDENTIAL_FLAGS.find((name) => given.isTyped(name));
  if (flag !== undefined) {
    const reason =
      "which is for a server's TLS or authentication: access to the directory gives access to all its data";
    throw new UsageError(`--data cannot be combined with --${flag}, ${reason}`);
  }
  if ((parseEndpoint(directory) !== null || /^https?:\/\//i.test(directory)) && !existsSync(directory))
    throw new UsageError('--data must be a directory, not an address: for a server, use --endpoints');
}

export function refusePathAsEndpoint(given: Arguments): void {
  const text = given.text('endpoints') ?? '';
  if (!PATH.test(text) && (text.includes(':') || !existsSync(text))) return;
  const remedy = `For a data directory, use ${shellLine(flagWords('data', text))}`;
  throw new UsageError(`--endpoints must be HOST:PORT: got the path '${text}'. ${remedy}`);
}
