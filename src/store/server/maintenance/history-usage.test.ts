// Needs its own process: it moves the clock forward.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { connect } from '../../../exports/coterie.ts';
import { put } from '../../machine/requests.ts';
import { LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { withSlowLookups } from '../slow-lookups.fixture.ts';

/** A full sample looks up 256 live keys and up to 256 replaced ones. A second one would exceed this. */
const SAMPLE_LOOKUPS_MAX = 700;

async function serveHistory() {
  const served = await serveMember();
  const keys = Array.from({ length: 600 }, (_, at) => new TextEncoder().encode(`k/${at}`));
  await Promise.all([...keys, ...keys].map((key) => served.member.call(put(key, new Uint8Array(1_000)), LONG_TIMEOUT)));
  return served;
}

function assertEstimate(bytes) {
  assert(bytes > 550_000 && bytes < 700_000, `estimated ${bytes} bytes`);
}

const fetchText = async ({ address }, path) => (await fetch(`http://${address}${path}`)).text();

const CONSUMERS = {
  "a client's status": async (served) => {
    await using store = await connect(served.address, LONG_TIMEOUT);
    assertEstimate((await store.status()).historyBytes);
  },
  '/metrics': async (served) =>
    assertEstimate(Number(/^coterie_history_bytes (\d+)/m.exec(await fetchText(served, '/metrics'))?.[1])),
  'the status page': (served) => fetchText(served, '/'),
};

for (const [name, consume] of Object.entries(CONSUMERS)) {
  test(`concurrent callers of ${name} share one history sample, spread over many turns`, async (t) => {
    await using served = await serveHistory();
    const consumeOften = () => Promise.all(Array.from({ length: 5 }, () => consume(served)));
    const { total, worstTurn } = await withSlowLookups(t, consumeOften);
    assert(total >= 256 && total <= SAMPLE_LOOKUPS_MAX, `${total} lookups`);
    assert(worstTurn <= 32, `${worstTurn} lookups in one turn`);
    assertEstimate(served.member.status().historyBytes);
  });
}

test('/health and reading the status fields do not sample the history', async (t) => {
  await using served = await serveHistory();
  const { total } = await withSlowLookups(t, async () => [
    { ...served.member.status() },
    await fetchText(served, '/health'),
  ]);
  assert(total < 10, `${total} lookups`);
});

test('a caller never gets a history estimate whose sample began before its writes', async (t) => {
  await using served = await serveHistory();
  const { member } = served;
  await withSlowLookups(t, async () => {
    const first = member.estimateHistory();
    await setImmediate();
    const keys = Array.from({ length: 600 }, (_, at) => new TextEncoder().encode(`k/${at}`));
    await Promise.all(keys.map((key) => member.call(put(key, new Uint8Array(1_000)), LONG_TIMEOUT)));
    await member.estimateHistory();
    assertEstimate((member.status().historyBytes ?? 0) / 2);
    await first;
  });
});

const INTERRUPTIONS = {
  'a close': (member) => void member.close(),
  'a snapshot': (member) => {
    member.core.learner.adopting = true;
  },
};

for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
  test(`${name} cancels a running history sample`, async (t) => {
    await using served = await serveHistory();
    const { total } = await withSlowLookups(t, async () => {
      const estimated = served.member.estimateHistory();
      for (let turn = 0; turn < 5; turn += 1) await setImmediate();
      interrupt(served.member);
      await estimated;
    });
    served.member.core.learner.adopting = false;
    assert(total > 0 && total < 10, `${total} lookups`);
  });
}
