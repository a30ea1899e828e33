/** Simulations under Vitest. The last test fails on purpose. */
import { simulate } from 'coterie/testing';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { callCounter, SHORT } from './call-counter.js';

vi.setConfig({ testTimeout: 100_000 });
afterEach(() => void vi.useRealTimers());

const answers = new Set();

describe.each(['fake', 'real'])('with %s timers', (timers) => {
  const simulateWithTimers = (options, program) => {
    if (timers === 'fake') vi.useFakeTimers();
    return simulate(options, program);
  };

  test('a seed gives the same answer', async () => {
    answers.add(JSON.stringify(await simulateWithTimers({ ...SHORT, members: 1, seed: 1 }, callCounter)));
    expect(answers.size).toBe(1);
  });

  test('an uncaught error or an exit ends only its machine', async () => {
    await simulateWithTimers({ ...SHORT, seed: 1, faults: [] }, async ({ run, output }) => {
      const ends = {
        timer: () => setTimeout(() => JSON.parse('{'), 10),
        tick: () => process.nextTick(() => JSON.parse('{')),
        rejection: () => void Promise.reject(new Error('boom')),
        exit: () => setTimeout(() => process.exit(1), 10),
      };
      for (const [machine, end] of Object.entries(ends)) {
        const program = () => {
          console.log('printed by a program');
          return new Promise(end);
        };
        await expect(run(machine, program)).rejects.toMatchObject({ exitCode: 1 });
        expect(output(machine)[0].text).toBe('printed by a program');
      }
    });
  });

  test('a program that has exited runs no further tick, also after Vitest has sent output', async () => {
    await simulateWithTimers({ ...SHORT, seed: 1, faults: [] }, async ({ run }) => {
      console.log('stdout');
      console.error('stderr');
      const tick = vi.fn();
      const exit = () => {
        process.nextTick(tick);
        process.exit(1);
      };
      await expect(run('exit', () => new Promise(() => setTimeout(exit, 10)))).rejects.toMatchObject({ exitCode: 1 });
      expect(tick).not.toHaveBeenCalled();
    });
  });

  test("the test's own timers work afterwards", async () => {
    await simulateWithTimers({ ...SHORT, seed: 1 }, callCounter);
    expect(vi.isFakeTimers()).toBe(timers === 'fake');
    const fired = new Promise((resolve) => setTimeout(resolve, timers === 'fake' ? 1e9 : 1));
    if (timers === 'fake') vi.advanceTimersByTime(1e9);
    await fired;
  });
});

test('a failed expectation is reported with its story', async () => {
  await simulate({ ...SHORT, seed: 1, trace: 'failure.trace' }, async (cluster) => {
    await callCounter(cluster);
    expect('one').toBe('other');
  });
});
