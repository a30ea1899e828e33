// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import net from 'node:net';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryProject } from '../programs.fixture.ts';
import { assertReplays, retry, verdictsWith } from './points.fixture.ts';
import { CLIENTS_WITH_TIMEOUT, CLIENTS_WITHOUT_TIMEOUT } from './protocols.fixture.ts';

const { trace } = temporaryProject();
const verdictOf = verdictsWith({
  faultPoints: { unansweredCalls: true },
  faultKinds: [],
  members: 0,
  faultsUntilMs: 500,
  trace,
});

function mailing({ listen, connect }, waitMs = 2_000) {
  return async ({ run, healed }) => {
    const mails = new Set();
    listen((text) => mails.add(text));
    void run('app', async () => {
      const send = connect();
      for (const text of 'ab') await retry(() => send(text)).then(() => sleep(10));
    });
    await healed();
    await sleep(waitMs);
    assert.equal(mails.size, 2, 'a mail is missing');
  };
}

describe('a request that is never answered', () => {
  for (const [name, client] of Object.entries(CLIENTS_WITH_TIMEOUT)) {
    it(`a request that never gets a response is survived by ${name}`, async (t) => {
      assert.match(await verdictOf(t, {}, mailing(client)), /^simulate: survived an unanswered call at all/);
    });
  }

  for (const [name, client] of Object.entries(CLIENTS_WITHOUT_TIMEOUT)) {
    it(`a request that never gets a response exposes the missing timeout of ${name}, and can be replayed`, async (t) => {
      const report = await verdictOf(t, {}, mailing(client));
      assert.match(report, /a mail is missing\n[\s\S]*faults:\n.*: app never got an answer to .* to observer/);
      await assertReplays(report, (faultPoints) => verdictOf(t, { faultPoints }, mailing(client)));
    });
  }

  it("a request that never gets a response still hangs after TCP's retransmission timeout", async (t) => {
    const report = await verdictOf(t, { withinMs: 4_000_000 }, mailing(CLIENTS_WITHOUT_TIMEOUT.TCP, 3_600_000));
    assert.match(report, /a mail is missing/);
  });

  it('store writes, datagrams and data that expects no reply get no unanswered-call fault', async (t) => {
    const verdict = await verdictOf(t, { members: 1 }, async ({ run, healed }) => {
      net.createServer((socket) => socket.resume()).listen(80);
      await run('app', async (store) => {
        await store.put('k', '');
        createSocket('udp4').send('hello', 53, 'observer');
        net.connect(80, 'observer').write('hello');
      });
      await healed();
    });
    assert.match(verdict, /^simulate: found no fault points/);
  });
});
