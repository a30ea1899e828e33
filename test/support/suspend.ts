import { readdirSync, readFileSync } from 'node:fs';
import { eventually } from './until.ts';

/**
 * Sends SIGSTOP, and on Linux waits until every thread has stopped. The signal reaches only one thread at first, so on a
 * busy machine a member on another thread can still answer a request.
 */
export async function suspend(pid: number): Promise<void> {
  process.kill(pid, 'SIGSTOP');
  if (process.platform !== 'linux') return;
  const threads = `/proc/${pid}/task`;
  const isStopped = (thread: string): boolean => {
    try {
      return /^State:\s+T/m.test(readFileSync(`${threads}/${thread}/status`, 'utf8'));
    } catch {
      return false; // the thread has ended, and the next list omits it
    }
  };
  await eventually(() => readdirSync(threads).every(isStopped), `all threads of process ${pid} to stop`);
}
