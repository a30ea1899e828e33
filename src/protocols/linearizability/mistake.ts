import type { Checked, Lesson, Nodes } from '../entry.ts';
import type { Request } from '../key-value.ts';
import { Primary } from './linearizability.ts';
import { GET, put, store } from './nodes.ts';
import { walkthrough } from './walkthrough.ts';

export * from './index.ts';

export const mistake = 'the primary answers a read with a value that the follower does not have yet';

export const lesson: Lesson = {
  title: 'Linearizability',
  explanation: [
    'A replicated store should behave like a single copy. But its clients see only when each operation began, when it ended, and what it returned. That record is the history. Linearizability says which histories are correct, and the labs judge your replies by it.',
    'A history is linearizable if each operation can be given one instant between its request and its reply, so that a single copy that executes the operations at those instants returns the same results. Operations that overlap may take effect in either order. An operation that has no reply yet may have taken effect, or not.',
    'Once a write has ended, or a read has returned its value, no later read returns an older value. This store achieves that because the primary replies only when the follower has the same state. A checker needs to know none of this: one order that explains the history is enough, and it need not be what the servers did.',
  ],
  working: 'Ann writes x, while Bob reads it from the primary and Cid reads it twice from the follower.',
  walkthrough,
  bug: '`mayReplyAtOnce` decides whether a reply must wait for the follower. A put still waits, but a get no longer does.',
  diff: `
-protected mayReplyAtOnce(_request: Request): boolean {
-  return this.acknowledged === this.version;
+protected override mayReplyAtOnce({ operation }: Request): boolean {
+  return operation.type === 'get' || this.acknowledged === this.version;
 }`,
  goal: 'A get returns the old value after another get has returned the new one.',
  question:
    'With this change, which reply is the first that no order of the operations explains? The primary has sent "1" to Bob. Suppose that Bob gets it, that Cid then reads the empty value from the follower, and that Ann gets her reply last.',
  answers: [
    "Cid's, because Bob has already seen the put",
    "Bob's, because the put has not ended yet",
    "Ann's, because only then must the put count",
  ],
  because:
    'Bob\'s "1" is allowed, because a put may take effect before its reply. But the put is then before every get that begins later, so Cid must get "1" too. A lab\'s report would name Cid\'s reply, although the bug is in an earlier one: always read the operations that it lists as well. The correct primary would hold Bob\'s reply until the follower had stored "1".',
  stepsLeft: 4,
  shown: 'cid\'s {type: "get", key: "x"} returned "", but must return "1"',
};

class ReadsAtOnce extends Primary {
  protected override mayReplyAtOnce({ operation }: Request): boolean {
    return operation.type === 'get' || this.acknowledged === this.version;
  }
}

export const nodes: Nodes = store({ ann: [put('1')], bob: [GET], cid: [GET] }, (follower) => new ReadsAtOnce(follower));

export const check: Checked = { budgets: { timers: 3 }, goals: {} };
