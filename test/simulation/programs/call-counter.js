import { setTimeout } from 'node:timers/promises';

/** Faults that end soon, so that a run is short. */
export const SHORT = { members: 0, faultsUntilMs: 2_000 };

/** The test of `counter.js`: two clients call it during the faults. Returns its answer after them. */
export async function callCounter({ start, healed }) {
  await start('counter', new URL('counter.js', import.meta.url), { port: 3000 });
  const call = () =>
    fetch('http://counter:3000', { signal: AbortSignal.timeout(500) })
      .then((response) => response.json())
      .catch(() => null);
  async function client() {
    for (let left = 3; left > 0; left -= 1) await Promise.all([call(), setTimeout(600 * Math.random())]);
  }
  await Promise.all([client(), client()]);
  await healed();
  for (;;) {
    const answer = await call();
    if (answer !== null) return answer;
    await setTimeout(100);
  }
}
