// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address } from '../../../exports/kernel.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { DEDUPLICATION_TTL_MS } from '../../api/deduplication-ttl.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { put, range, txn } from '../../machine/requests.ts';
import { NODES, SimulatedCluster } from '../cluster.fixture.ts';
import { ROUTER } from '../map.ts';

const KEYS = ['a', 'z'];
const putAll = (keys, value) =>
  txn(
    [],
    keys.map((key) => put(bytes(key), bytes(value))),
  );

for (const keys of [['a'], KEYS])
  test(`a router paused until its deduplication records expired does not repeat its write to ${keys}`, () => {
    const cluster = new SimulatedCluster({ paranoid: false });
    const [paused, other] = NODES;
    cluster.grow(['m']);
    cluster.settle();
    cluster.call(putAll(KEYS, 'first'), paused);
    cluster.wait(100);
    const requestId = { client: 'native', sequence: 1, acknowledged: 0 };
    const write = { type: 'request', request: putAll(keys, 'old'), principal: TRUSTED, requestId };
    const id = cluster.begin(write, paused);
    const router = cluster.simulation.process(address(paused, ROUTER));
    cluster.until(() => router.links.calls.values().some(({ content }) => content.type === 'order'));
    cluster.simulation.pause(paused);
    cluster.reply(cluster.begin(write, other)); // the client's retry
    cluster.wait(DEDUPLICATION_TTL_MS + 10_000);
    cluster.call(putAll(KEYS, 'new'), other);
    cluster.simulation.resume(paused);
    cluster.outcome(id);
    cluster.wait(10_000);
    assert.equal(Buffer.from(cluster.call(range(bytes('a')), other).kvs[0].value).toString(), 'new');
  });
