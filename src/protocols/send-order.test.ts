import assert from 'node:assert/strict';
import { test } from 'node:test';
import { print } from '../kernel/data/print.ts';
import { Process } from '../kernel/process.ts';
import { explore } from '../runtimes/check/explore.ts';
import { processModel } from '../runtimes/check/process/process-model.ts';
import { Miner } from './blockchain/blockchain.ts';
import { inSendOrder, reportingTraffic } from './send-order.ts';

test('a process that reports its traffic has the class name and the state of the original', () => {
  const Reporting = reportingTraffic(Miner);
  assert.equal(print(new Reporting([], 1, 1)), print(new Miner([], 1, 1)));
});

test('a message to an unknown address, as after a corruption, does not hold up later messages', () => {
  class Greeter extends Process {
    count = 0;

    onStart() {
      if (this.self === 'a') for (const to of ['nobody', 'b', 'b']) this.send(to, { type: 'hello' });
    }

    onMessage() {
      this.count += 1;
    }
  }
  const Reporting = reportingTraffic(Greeter);
  const nodes = new Map(['a', 'b'].map((name) => [name, () => new Reporting()]));
  const goals = { bothArrive: (world) => world.process('b').count === 2 };
  assert.equal(explore(processModel({ nodes, goals, ...inSendOrder() })).verdict, 'holds');
});
