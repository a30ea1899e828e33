import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { isAlive } from '../../../test/support/process-usage.ts';
import { pretendWindows } from '../../runtimes/host/windows.fixture.ts';
import { CommandFailure } from '../command.ts';
import { runChild } from './child.ts';

/** A process that ignores SIGTERM, prints its pid and then closes its stdout. */
const STUBBORN = `sh -c 'trap "" TERM; echo $$; exec sleep 60 >/dev/null'`;
const SCRIPTS = {
  'a child that ignores SIGTERM': `${STUBBORN} & wait`,
  'a child in another session, with an empty environment': `env -i setsid ${STUBBORN} & wait`,
  'an orphan in another session': `(setsid ${STUBBORN} &); sleep 60`,
  'an orphan that holds stdout open': `setsid sh -c 'trap "" TERM; echo $$; exec sleep 60' &`,
};

describe('an aborted command', { concurrency: true, skip: process.platform !== 'linux' && 'needs Linux' }, () => {
  for (const [kind, options] of Object.entries({ 'in its own group': { input: '' }, 'in our group': {} })) {
    for (const [what, script] of Object.entries(SCRIPTS)) {
      it(`${kind} does not leave ${what}`, async () => {
        const abort = new AbortController();
        let pid = 0;
        const onOutput = (chunk) => {
          pid = Number(chunk);
          abort.abort();
        };
        await runChild(['sh', '-c', script], { ...options, env: {}, signal: abort.signal, graceMs: 0, onOutput });
        assert.ok(pid > 0);
        assert.equal(isAlive(pid), false);
      });
    }
  }

  it('may clean up during the grace period', async () => {
    const abort = new AbortController();
    const script = `trap 'sleep 0.3 && exit 7' TERM; sh -c 'echo up; exec sleep 60' & wait`;
    const options = { env: {}, input: '', signal: abort.signal, graceMs: 600_000, onOutput: () => abort.abort() };
    assert.equal(await runChild(['sh', '-c', script], options), 7);
  });

  it('is not started', async () => {
    await assert.rejects(runChild(['true'], { env: {}, signal: AbortSignal.abort() }), { name: 'AbortError' });
  });
});

it('on Windows, a batch file that is not found is a failure that says why', async (t) => {
  pretendWindows(t);
  for (const [program, reason] of [
    ['deploy.cmd', /^cannot run 'deploy.cmd': .*not on the PATH.* \.\/deploy.cmd/],
    ['./missing.BAT', /^cannot run '.\/missing.BAT': .*does not exist/],
  ]) {
    await assert.rejects(
      runChild([program], { env: {}, signal: t.signal }),
      (error) => error instanceof CommandFailure && reason.test(error.message),
    );
  }
});
