/**
 * Reports readiness to systemd, for a unit with `Type=notify` (see sd_notify(3)). The message is a datagram on a Unix
 * socket, which Node.js cannot create. `systemd-notify` cannot send it either, because by default systemd accepts it
 * only from the unit's main process.
 */
import { getSystemErrorMessage } from 'node:util';
import { errorMessage } from '../../kernel/realms.ts';
import { loadLibrary } from '../../runtimes/host/glibc.ts';
import type { Log } from '../../runtimes/host/log.ts';
import type { Terminal } from '../terminal.ts';

/**
 * Returns whether this is a systemd unit's main process. A member forked by `coterie up` inherits NOTIFY_SOCKET, but is
 * not.
 */
export function isUnderSystemd(env: Terminal['env']): boolean {
  return Boolean(env['NOTIFY_SOCKET']) && process.platform === 'linux' && process.send === undefined;
}

/** Sends lines such as `READY=1`, if systemd expects them. Logs a warning if that fails. */
export function notifySystemd(state: string, env: Terminal['env'], onLog: Log): void {
  if (!isUnderSystemd(env)) return;
  try {
    const result = loadLibrary('libsystemd.so.0').func('int sd_notify(int unset, const char *state)')(0, state);
    if (result < 0) throw new Error(getSystemErrorMessage(result));
  } catch (error) {
    const [cause] = errorMessage(error).split('\n');
    const remedy = 'it needs libsystemd and the optional package koffi; without them, set Type=exec in the unit';
    onLog(`cannot report readiness to systemd (${cause}): ${remedy}`, { level: 'warn', event: 'systemd' });
  }
}
