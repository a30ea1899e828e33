/**
 * Long round trips must not be mistaken for an overload, although a commit finishes one round after its caller gets the
 * reply.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Regions } from './regions.ts';

test('no transaction across shards fails when long round trips begin to take half of its timeout', () =>
  Regions.run({ topology: 'sharded', protocol: 'grpc', seed: 1, leader: 'a', links: null }, async (regions) => {
    const store = regions.deployment.addInstance().connectOverGrpc(1_000, 'b');
    const writeBoth = (key: string) =>
      store.transact((tx) => {
        for (const prefix of ['a', 't']) tx.put(`${prefix}/${key}`, 'value');
      });
    await regions.offer(20, 1, (turn) => writeBoth(`before/${turn}`));
    regions.slowDown({ roundTripsMs: [150, 150, 150], megabits: 1_000 });
    const calls = await regions.offer(100, 12, (turn) => writeBoth(`after/${turn}`));
    const errors = calls.flatMap(({ error }) => error ?? []);
    assert.equal(errors.length, 0, `${errors.length} calls failed, the first with ${errors[0]}`);
  }));
