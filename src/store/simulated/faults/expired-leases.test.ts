// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { verdictsWith } from '../points/points.fixture.ts';
import { temporaryProject } from '../programs.fixture.ts';

const { file, trace } = temporaryProject();
const verdictOf = verdictsWith({ thorough: true, faultPoints: false, shrink: false, trace });

/** Runs two instances of a service until the faults are over. `onPost` gets the name in each of their requests. */
async function compete({ run, start, endpoints, healed }, body, onPost) {
  const service = file(`import { connect } from 'coterie';
    import { hostname } from 'node:os';
    import { setTimeout as sleep } from 'node:timers/promises';
    const store = connect(process.env.SERVERS);
    const post = (name) =>
      fetch('http://fake/' + name, { method: 'POST', signal: AbortSignal.timeout(1_000) }).catch(() => {});
    ${body}`);
  await run('fake', async () => {
    createServer(({ url }, response) => {
      onPost(url.slice(1));
      setTimeout(() => response.end(), 50);
    }).listen(80);
  });
  await Promise.all(['one', 'two'].map((name) => start(name, service, { restart: true, env: { SERVERS: endpoints } })));
  await healed();
  await sleep(20_000);
}

/** A service whose elected leader posts once a second. */
function scheduling({ checksSignal }) {
  const body = `for (;;) {
    const term = await store.elect('scheduler', { value: hostname() });
    while (${checksSignal ? '!term.signal.aborted' : 'true'}) {
      await post(hostname());
      await sleep(1_000);
    }
  }`;
  return async (cluster) => {
    const senders = new Set();
    await compete(cluster, body, (name) => senders.add(name));
    senders.clear();
    await sleep(3_000);
    assert.ok(senders.size <= 1, 'both instances lead');
  };
}

/**
 * A service whose lock holder exports pages for three times the TTL. With `isFenced`, the fake receiver rejects a stale
 * fencing token.
 */
function exporting({ isFenced }) {
  const body = `for (;;) {
    await store.lock('export', async ({ token }) => {
      for (let page = 0; page < 30; page += 1) {
        await post(token);
        await sleep(1_000);
      }
    }).catch(() => {});
    await sleep(1_000);
  }`;
  return async (cluster) => {
    /** For each accepted page, the fencing token of its export. */
    const pages = [];
    await compete(cluster, body, (token) => {
      if (!isFenced || BigInt(token) >= BigInt(pages.at(-1) ?? 0)) pages.push(token);
    });
    const stretches = pages.filter((token, index) => token !== pages[index - 1]);
    assert.ok(new Set(stretches).size === stretches.length, 'two exports are interleaved');
  };
}

describe('the default seeds of a thorough test, without fault points', () => {
  for (const [name, buggy, message, correct] of [
    [
      'a leader that keeps acting after it is cut off from the store',
      scheduling({ checksSignal: false }),
      /both instances lead/,
      scheduling({ checksSignal: true }),
    ],
    [
      'a lock without a fence',
      exporting({ isFenced: false }),
      /two exports are interleaved/,
      exporting({ isFenced: true }),
    ],
  ]) {
    it(`the default seeds find ${name}, and the correct service passes the same seed`, async (t) => {
      const report = await verdictOf(t, {}, buggy);
      assert.match(report, message);
      const seed = Number(/^seed (\d+),/.exec(report)?.[1]);
      assert.match(await verdictOf(t, { seed }, correct), /^simulate: survived 1 seed /);
    });
  }
});
