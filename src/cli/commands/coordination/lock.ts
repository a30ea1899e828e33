import { hasWindowsShell } from '../../../runtimes/host/shell/words.ts';
import type { Namespace } from '../../../store/facade/store.ts';
import type { Held } from '../../../store/recipes/lock/lock.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure } from '../../command.ts';
import { namespaceEnvironment } from '../../flags/namespace.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { parseTtlSeconds } from '../../flags/ttl.ts';
import { reportOutages } from '../../output/outages.ts';
import { FATAL_SIGNALS, runChild } from '../../processes/child.ts';
import type { Terminal } from '../../terminal.ts';

const EXAMPLE_COMMAND = hasWindowsShell() ? 'cmd /c echo I am the only one' : "echo 'I am the only one'";

export const lock: Command = {
  name: 'lock',
  summary: 'Run a command while holding a distributed lock',
  arguments: ['NAME'],
  rest: 'COMMAND',
  flags: {
    ttl: { value: 'TIME', help: 'Lease TTL: how long the lock outlasts a crash of this process (default: 10s)' },
    try: { help: 'Fail without running the command if the lock is held, instead of waiting' },
    ...DATA_FLAGS,
  },
  notes: `
Exits with the command's exit code. If the lock is lost, for example because the store was unreachable for
longer than the TTL, the command and all processes that it started receive SIGTERM, and SIGKILL five seconds
later. Ctrl-C, SIGTERM and SIGHUP end them in the same way, before the lock is released.

The command gets the lock's key in $COTERIE_LOCK_KEY and its fencing token in $COTERIE_LOCK_TOKEN. A
transaction with the condition 'if create KEY = TOKEN' writes only while the lock is held. Compatible with
'etcdctl lock'. With --namespace, the command also gets $COTERIE_NAMESPACE, to which the key is relative.

Example:

  $0 lock nightly -- ${EXAMPLE_COMMAND}
`,
  async run(given, terminal) {
    const ttlSeconds = parseTtlSeconds(given);
    const interrupted = new AbortController();
    void terminal
      .interrupted(FATAL_SIGNALS)
      .then(() =>
        interrupted.abort(
          new CommandFailure(`interrupted by a signal while acquiring or holding the lock '${given.at(0)}'`),
        ),
      );
    const { signal } = interrupted;
    const hold = async (store: Namespace): Promise<number> => {
      const name = given.at(0);
      using _ = reportOutages(store, { prefix: `${name}/` }, given, terminal);
      const options = { ttlSeconds, signal };
      await using held = given.has('try')
        ? await store.lock(name, { ...options, ifAvailable: true })
        : await store.lock(name, options);
      if (held === null)
        throw new CommandFailure(`the lock '${name}' is held by another client: omit --try to wait for it`);
      return await runUnder(held, given, signal, terminal);
    };
    return withNamespace(given, terminal, hold, { needsOwner: true, signal });
  },
};

/**
 * Runs the user's program while the lock is held, and returns its exit code. Terminates the program if the lock is
 * lost.
 */
async function runUnder(
  { signal, holds, token }: Held,
  given: Arguments,
  interrupted: AbortSignal,
  terminal: Terminal,
): Promise<number> {
  const env = {
    ...namespaceEnvironment(given),
    COTERIE_LOCK_KEY: Buffer.from(holds.key).toString(),
    COTERIE_LOCK_TOKEN: String(token),
  };
  const warn = (): void => terminal.warn('coterie: the lock was lost; terminating the command');
  signal.addEventListener('abort', warn, { once: true });
  try {
    return await runChild(given.rest, { env, signal: AbortSignal.any([signal, interrupted]) });
  } finally {
    signal.removeEventListener('abort', warn);
  }
}
