// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryProject, texts } from '../programs.fixture.ts';
import { serve, verdictsWith } from './points.fixture.ts';

const { file, trace } = temporaryProject();
const verdictOf = verdictsWith({
  faultPoints: { lostCalls: true },
  faultKinds: [],
  members: 0,
  faultsUntilMs: 2_000,
  trace,
});
const KINDS =
  'not tried: crashes, lost replies (not in faultKinds), pauses, late calls, overtaken calls, unanswered calls (use faultPoints: { allFaults: true }), wrong clocks (add wrongClocks: true)';
const ALWAYS = 'error responses, partitions that cut off a running machine, clock steps, two faults in one run';
const ADVICE = `${KINDS}, ${ALWAYS}`;

/** Returns the verdict, and the result of each run. The first run has no fault. */
async function resultsOf(t, options, test) {
  const results = [];
  const verdict = await verdictOf(t, options, async (cluster) => results.push(await test(cluster)));
  assert.match(verdict, /^simulate: survived a lost call/);
  return { verdict, results };
}

/** Returns a test that runs a program to its end, and returns what it has printed. */
function printing(opening, body) {
  const path = file(`import { connect, open } from 'coterie';
    const store = await ${opening};
    const retry = (attempt) => attempt().catch((error) => ['unknownOutcome', 'unavailable'].includes(error.code) ? attempt() : Promise.reject(error));
    ${body}
    await store.close();`);
  return async (cluster) => {
    await (await cluster.start('app', path, { env: { ENDPOINTS: cluster.endpoints } })).exited;
    return texts(cluster, 'app').at(-1);
  };
}

/** Programs that each print 2, whichever of their writes is lost. */
const RECIPES = {
  'a transaction': `for (const _ of 'ab') await retry(() => store.transact((tx) => tx.increment('n')));
    console.log((await store.get('n')).valueText);`,
  'a put with a TTL': `for (const key of 'ab') await retry(() => store.put('k/' + key, '', { ttlMs: 60_000 }));
    console.log(await store.count({ prefix: 'k/' }));`,
  'a lock': `await Promise.all([...'ab'].map((key) => retry(() => store.lock('lock', () => store.put('k/' + key, '')))));
    console.log(await store.count({ prefix: 'k/' }));`,
  'a semaphore': `for (const count of [1, 2]) await retry(async () => { await using _ = await store.semaphore('s', 1).acquire(); console.log(count); });`,
  'an election': `for (const count of [1, 2]) await retry(async () => { await using _ = await store.elect('e'); console.log(count); });`,
  'a queue': `const queue = store.queue('q');
    queue.work((job) => job.transact((tx) => tx.increment('n')));
    for (const value of 'ab') await retry(() => queue.add(value));
    await store.clock.wait(60_000);
    console.log((await store.get('n')).valueText);`,
  'a rate limiter': `const limiter = store.rateLimiter('r', { limit: 4, windowMs: 60_000 });
    for (const _ of 'ab') console.log((await retry(() => limiter.take())).remaining);`,
  'an index': `const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
    const users = store.collection('users/', schema, { indexes: { name: { fields: ['name'], unique: true } } });
    for (const name of 'ab') await retry(() => users.put(name, { name }));
    console.log(await users.index('name').count());`,
};

for (const [opening, members] of [
  ["open('data')", 0],
  ['connect(process.env.ENDPOINTS)', 1],
]) {
  describe(`a lost write with ${opening}`, () => {
    it('a lost write rejects with unknownOutcome and is never applied, while the next write is', async (t) => {
      const body = `const outcomes = [];
        for (const by of [1, 10]) outcomes.push(await store.increment('n', by).catch(({ code }) => code));
        await store.clock.wait(20_000);
        console.log(outcomes.join(), (await store.get('n')).valueText);`;
      const { results } = await resultsOf(t, { members }, printing(opening, body));
      assert.deepEqual(results, ['1,11 11', 'unknownOutcome,10 10', '1,unknownOutcome 1']);
    });

    it('the verdict mentions that reads got no fault, if the program has read', async (t) => {
      const write = `await store.put('a', '').catch(() => {});`;
      const survived = 'simulate: survived a lost call at the only point';
      assert.equal(await verdictOf(t, { members }, printing(opening, write)), `${survived}; ${ADVICE}`);
      const verdict = await verdictOf(t, { members }, printing(opening, `${write} await store.get('a');`));
      assert.equal(verdict, `${survived}; ${KINDS}, failed reads of the store, ${ALWAYS}`);
    });

    it("a lost write fails at the caller's own timeout", async (t) => {
      const body = `console.log(await store.increment('n', 1, { signal: AbortSignal.timeout(1_500) }).catch(({ name }) => name));`;
      const { results } = await resultsOf(t, { members }, printing(opening, body));
      assert.deepEqual(results, ['1', 'TimeoutError']);
    });

    for (const [recipe, body] of Object.entries(RECIPES)) {
      it(`a lost write does not break ${recipe}`, async (t) => {
        const { results } = await resultsOf(t, { members }, printing(opening, body));
        assert.deepEqual([...new Set(results)], ['2']);
      });
    }
  });
}

describe('a lost call', () => {
  it('writes to an in-memory store are never lost, and the verdict says so', async (t) => {
    const test = printing(
      "open(':memory:')",
      `await store.put('a', ''); await fetch('http://observer/').catch(() => {});`,
    );
    const served = (cluster) => {
      serve();
      return test(cluster);
    };
    const { verdict } = await resultsOf(t, {}, served);
    assert.equal(
      verdict,
      `simulate: survived a lost call at 1 point; 1 write to a store in memory cannot be lost; ${ADVICE}`,
    );
    const ofReplies = await verdictOf(t, { faultPoints: true, faultKinds: ['drops'] }, served);
    assert.match(ofReplies, /survived a lost reply at 1 point; 1 write to a store in memory cannot be lost/);
  });

  it('a lost HTTP request is never served, even on a reused connection', async (t) => {
    const { results } = await resultsOf(t, {}, async ({ run }) => {
      const paths = serve();
      await run('app', async () => {
        for (const path of 'ab') {
          await fetch(`http://observer/${path}`).then(
            (response) => response.text(),
            ({ cause }) => paths.push(cause.code),
          );
          await sleep(10);
        }
      });
      await sleep(60_000);
      return paths.join();
    });
    assert.deepEqual(results, ['/a,/b', 'ECONNRESET,/b', '/a,ECONNRESET']);
  });

  it('a lost HTTPS request is not retransmitted after its caller has given up', async (t) => {
    const { results } = await resultsOf(t, {}, async ({ run }) => {
      const seen = [];
      https.createServer(({ url }, response) => response.end(String(seen.push(url)))).listen(443);
      await run('app', async () => {
        await fetch('https://observer/a', { signal: AbortSignal.timeout(500) }).catch(({ name }) => seen.push(name));
        await sleep(60_000);
      });
      return seen.join();
    });
    assert.deepEqual([...new Set(results)], ['/a', 'TimeoutError']);
  });

  it('a lost call fails its HTTP/2 stream', async (t) => {
    const { results } = await resultsOf(t, {}, async ({ run, healed }) => {
      const seen = [];
      http2.createServer(({ url }, response) => response.end(String(seen.push(url)))).listen(80);
      await run('app', async () => {
        const session = http2.connect('http://observer').on('error', () => {});
        await once(session.request({ ':path': '/a' }), 'response').catch(({ code }) => seen.push(code));
      });
      await healed();
      return seen.join();
    });
    assert.deepEqual(results.slice(0, 2), ['/a', 'ECONNRESET']);
  });

  it('a lost call resets both ends of a TCP connection, and leaves no gap in its stream', async (t) => {
    const { results } = await resultsOf(t, {}, async ({ run }) => {
      const seen = [];
      net
        .createServer((socket) => socket.on('data', (data) => seen.push(data)).on('error', () => seen.push('server')))
        .listen(80);
      await run('app', async () => {
        const socket = net.connect(80, 'observer').on('error', () => seen.push('client'));
        for (const text of 'ab') await sleep(100).then(() => socket.write(text));
        await sleep(10_000);
      });
      return seen.join();
    });
    assert.deepEqual(results, ['a,b', 'client,server', 'a,client,server']);
  });

  it('with UDP, a lost call drops a single datagram without an error', async (t) => {
    const { results } = await resultsOf(t, {}, async ({ run, healed }) => {
      const seen = [];
      await once(createSocket('udp4', (data) => seen.push(data)).bind(53), 'listening');
      await run('app', async () => {
        const socket = createSocket('udp4');
        for (const text of 'ab') {
          socket.send(text, 53, 'observer', assert.ifError);
          await sleep(100);
        }
      });
      await healed();
      return seen.join();
    });
    assert.deepEqual(results, ['a,b', 'b', 'a']);
  });
});
