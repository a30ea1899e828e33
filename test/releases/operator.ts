import assert from 'node:assert/strict';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { until } from '../support/until.ts';
import { ROOT } from './contents.ts';

/** Returns a function that runs a command of this version as root, and retries it while the cluster is unavailable. */
export function operatorOf(endpoints: readonly string[]): (line: string) => Promise<string> {
  return async (line) => {
    const typed = [...line.split(' '), `--endpoints=${endpoints}`, `--user=${ROOT.user}:${ROOT.password}`];
    let last = '';
    const attempt = async () => {
      const { code, stdout, stderr } = await runRecorded(typed);
      assert.notEqual(code, 2, stderr);
      last = stdout + stderr;
      return code === 0 ? stdout : undefined;
    };
    return until(attempt, () => `${line}: ${last}`);
  };
}
