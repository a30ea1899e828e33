import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { FairQueue } from './fair-queue.ts';

function createQueue() {
  const queue = new FairQueue<{ client: string; bytes: number; number: number }>();
  return {
    queue,
    push(client: string, bytes: number, count = 1): void {
      for (let at = 0; at < count; at += 1) queue.push({ client, bytes, number: queue.nextNumber });
    },
    serve() {
      const item = queue.next;
      queue.remove(item.number, 'served');
      return item;
    },
  };
}

test("each client's items leave in order, whatever their sizes and whichever are dropped", async () => {
  const steps = fc.oneof(
    fc.record({ client: fc.constantFrom('a', 'b', 'c'), bytes: fc.constantFrom(1, 10, 1_000) }),
    fc.record({ dropped: fc.nat(30) }),
    fc.constant('serve'),
  );
  await fc.assert(
    fc.property(fc.array(steps, { size: 'medium' }), (chosen) => {
      const { queue, push, serve } = createQueue();
      const serveAndCheck = () => {
        const before = queue.list();
        const item = serve();
        assert.equal(
          item,
          before.find(({ client }) => client === item.client),
        );
      };
      for (const step of chosen) {
        if (step === 'serve') queue.size > 0 && serveAndCheck();
        else if ('dropped' in step) queue.remove(step.dropped, 'dropped');
        else push(step.client, step.bytes);
      }
      while (queue.size > 0) serveAndCheck();
      assert.deepEqual([queue.next, queue.flows.size, queue.heads.size], [null, 0, 0]);
    }),
  );
});

test("a small item goes ahead of other clients' large ones, which still get their share of the bytes", () => {
  const { push, serve } = createQueue();
  for (const client of ['a', 'b']) push(client, 1_000, 5);
  push('small', 100, 50);
  const order = Array.from({ length: 24 }, () => serve().client[0]).join('');
  assert.equal(order, 'sssssssssabssssssssssabs');
});

test('a client is not charged for dropped items, and earns no credit while idle', () => {
  const { queue, push, serve } = createQueue();
  push('a', 100, 30);
  for (let count = 0; count < 10; count += 1) serve();
  for (let count = 0; count < 10; count += 1) queue.remove(queue.oldest.number, 'dropped');
  push('b', 100, 10);
  assert.equal(Array.from({ length: 6 }, () => serve().client).join(''), 'ababab');
});
