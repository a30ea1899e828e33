// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import http from 'node:http';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { everyNth, sample } from '../../../../test/support/seeds.ts';
import { temporaryProject, texts } from '../programs.fixture.ts';
import { assertReplays, retry, serve, verdictsWith } from './points.fixture.ts';
import { CLIENTS_WITH_TIMEOUT, CLIENTS_WITHOUT_TIMEOUT } from './protocols.fixture.ts';

const { file, trace } = temporaryProject();
const verdictOf = verdictsWith({
  faultPoints: { lateCalls: true, overtakenCalls: false },
  faultKinds: [],
  members: 0,
  faultsUntilMs: 500,
  trace,
});

/** Sets a price twice, after a request that opens the connection. */
function pricing({ listen, connect }, checksVersion) {
  return async ({ run, healed }) => {
    let price = 0;
    listen((text) => {
      if (!text.includes('warm') && (!checksVersion || Number(text) >= price)) price = Number(text);
    });
    await run('app', async () => {
      const send = connect();
      for (const text of ['warm', '1', '2']) await retry(() => send(text)).then(() => sleep(10));
    });
    await healed();
    assert.equal(price, 2, 'the price is old');
  };
}

describe('a late request', () => {
  for (const [name, client] of everyNth(3, Object.entries({ ...CLIENTS_WITH_TIMEOUT, ...CLIENTS_WITHOUT_TIMEOUT }))) {
    it(`a delayed request overwrites its retry and the next write with ${name}, unless the server checks a version`, async (t) => {
      assert.match(await verdictOf(t, {}, pricing(client, false)), /the price is old\n[\s\S]*faults:\n/);
      assert.match(await verdictOf(t, {}, pricing(client, true)), /^simulate: survived a late call at all/);
    });
  }

  it('a failure from a delayed request is reported in plain words, and can be replayed', async (t) => {
    const test = pricing(CLIENTS_WITHOUT_TIMEOUT.fetch, false);
    const report = await verdictOf(t, {}, test);
    assert.match(
      report,
      /faults:\n.*: app made a call that was held up on its way: POST \/ to .*\n.*: app had stopped waiting, but its call arrived now: POST/,
    );
    await assertReplays(report, (faultPoints) => verdictOf(t, { faultPoints }, test));
  });

  it('a delayed request is served once, even after its program has exited and restarted', async (t) => {
    const path = file(`for (const path of 'ab') await (await fetch('http://observer/' + path)).text();
      setInterval(() => {}, 60_000);`);
    const results = [];
    await verdictOf(t, {}, async ({ start, healed }) => {
      const paths = serve();
      await start('app', path, { restart: true });
      await healed();
      await sleep(60_000);
      results.push(paths.join(''));
    });
    assert.deepEqual(results, ['/a/b', '/a/b/a', '/a/a/b/b']);
  });

  it('with UDP, a late-call fault delays a single datagram', async (t) => {
    const results = [];
    await verdictOf(t, {}, async ({ run, healed }) => {
      const seen = [];
      await once(createSocket('udp4', (data) => seen.push(data)).bind(53), 'listening');
      await run('app', async () => {
        const socket = createSocket('udp4');
        for (const text of 'ab') await sleep(10).then(() => socket.send(text, 53, 'observer'));
      });
      await healed();
      results.push(seen.join());
    });
    assert.deepEqual(results, ['a,b', 'b,a', 'a,b']);
  });

  it('a delayed request is not counted as tried if the test ends before it arrives', async (t) => {
    const verdict = await verdictOf(t, {}, async ({ run }) => {
      http.createServer((_, response) => response.end()).listen(80);
      await run('app', () => retry(() => fetch('http://observer/')));
    });
    assert.match(verdict, /a late call at 0 of 1 point; the test ended before 1 fault could start, so await healed/);
  });

  it('a delayed request is not counted as tried if its machine is down when it is due', async (t) => {
    const verdict = await verdictOf(t, {}, async ({ run, simulation, healed }) => {
      serve();
      await run('app', () => retry(() => fetch('http://observer/')));
      simulation.crash('app');
      await healed();
    });
    assert.match(verdict, /a late call at 0 of 1 point/);
  });
});

for (const [opening, members] of [
  ["open('data')", 0],
  ['connect(process.env.ENDPOINTS)', 1],
]) {
  /** Returns the last line that a program prints in each run. The first run has no fault. */
  const resultsOf = async (t, body) => {
    const path = file(`import { connect, open } from 'coterie';
      const store = await ${opening};
      const read = async () => (await store.get('k'))?.valueText;
      ${body}
      await store.close();`);
    const results = [];
    const verdict = await verdictOf(t, { members }, async (cluster) => {
      await (await cluster.start('app', path, { env: { ENDPOINTS: cluster.endpoints } })).exited;
      await cluster.healed();
      results.push(texts(cluster, 'app').at(-1));
    });
    assert.match(verdict, /^simulate: survived a late call at (all|the only)/);
    return results;
  };

  describe(`a late write with ${opening}`, () => {
    it('a delayed write is applied once, after its caller has timed out and not found it', async (t) => {
      const body = `const seen = [await store.increment('k').catch(({ code }) => code), await read()];
        await store.clock.wait(40_000);
        console.log([...seen, await read()].join());`;
      assert.deepEqual(await resultsOf(t, body), ['1,1,1', 'unknownOutcome,,1']);
    });

    it('a delayed increment is counted twice by a read-then-retry, but not by a transaction', async (t) => {
      const wrong = `await store.increment('k').catch(async () => (await read()) ?? store.increment('k'));
        console.log(await read());`;
      assert.deepEqual(await resultsOf(t, wrong), ['1', '2']);
      const right = `const add = () => store.transact(async (tx) => (await tx.get('k')) ?? tx.increment('k'));
        await add().catch(add);
        console.log(await read());`;
      assert.deepEqual(await resultsOf(t, right), ['1', '1']);
    });

    for (const options of sample(['{ signal: AbortSignal.timeout(1_000) }', '{}'], (_, index) => index === members)) {
      it(`a delayed write never overwrites the next write of its own client, with ${options}`, async (t) => {
        const body = `for (const value of '12') await store.put('k', value, ${options}).catch(() => store.put('k', value));
          await store.clock.wait(40_000);
          console.log(await read());`;
        assert.deepEqual(await resultsOf(t, body), ['2', '2', '2']);
      });
    }
  });
}

it("a late write overwrites another client's write after its program has exited, unless it is conditional", async (t) => {
  const test = (write) => {
    const path = file(`import { connect } from 'coterie';
      const store = connect(process.env.ENDPOINTS);
      await ${write}.catch(() => {});
      await store.close();`);
    return async ({ start, endpoints, store, healed }) => {
      await (await start('app', path, { env: { ENDPOINTS: endpoints } })).exited;
      await store.put('k', 'new');
      await healed();
      assert.equal((await store.get('k')).valueText, 'new', 'the value is old');
    };
  };
  assert.match(await verdictOf(t, { members: 1 }, test("store.put('k', 'old')")), /the value is old.*faults:/s);
  const conditional = test("store.transact(async (tx) => (await tx.get('k')) ?? tx.put('k', 'old'))");
  assert.match(await verdictOf(t, { members: 1 }, conditional), /^simulate: survived a late call at the only point/);
});
