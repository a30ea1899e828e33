import type { WalkthroughPage } from '../entry.ts';

const LOST_TO_C = '{type: "append"* to c is lost';

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'Every command adds an entry',
    text: 'c is down. Ann\'s request #1 appends "1" to x. It becomes entry 1, and is committed when a and b store it. Without compaction, they would keep this entry forever.',
    events: [
      'c crashes',
      'a receives {type: "request"',
      LOST_TO_C,
      'b receives {type: "append"',
      'a receives {type: "stored"',
      'clients receives {type: "reply"',
    ],
    shown: ['a: applied was 0, is now 1'],
  },
  {
    title: 'A snapshot replaces executed entries',
    text: 'Request #2 appends "2". These servers take a snapshot after two executed entries, so server a writes down their result and discards both, in one atomic checkpoint. If its log had later entries, the checkpoint would have to include them. It does not wait for server c. The reply to Ann is lost.',
    events: [
      'a receives {type: "request"',
      LOST_TO_C,
      'b receives {type: "append"',
      'a receives {type: "stored"',
      '{type: "reply"* is lost',
    ],
    shown: ['a: snapshot.index was 0, is now 2'],
  },
  {
    title: 'A restart begins at the snapshot',
    text: "a crashes and restarts. Entries 1 and 2 cannot be replayed, so all that a knows of them is in the snapshot: the value of x, the reply to Ann's latest write, and the index 2, after which the log continues.",
    events: ['a crashes', 'a restarts'],
    shown: ['a restarts'],
  },
  {
    title: 'The snapshot must include the reply cache',
    text: 'Ann retries request #2, and it becomes entry 3. When a executes that entry, it finds #2 in the reply cache from its snapshot, and repeats the reply "12". With only the values in the snapshot, x would now be "122".',
    events: [
      'the timer {type: "retry"',
      'a receives {type: "request"',
      'b receives {type: "snapshot"',
      'a receives {type: "stored"',
      'b receives {type: "append"',
      'a receives {type: "stored"',
      'clients receives {type: "reply"',
    ],
    shown: ['a: applied was 2, is now 3', 'clients receives {type: "reply", client: "ann", sequence: 2, value: "12"}'],
  },
  {
    title: 'A lagging follower installs the snapshot',
    text: 'c returns with an empty log. The entries that it needs no longer exist, so it gets a snapshot from server a. It writes the snapshot to its disk, takes the state from it, and only then acknowledges index 2.',
    events: ['c restarts', 'c receives {type: "snapshot"'],
    shown: ['c: snapshot.index was 0, is now 2', 'c sends {type: "stored", index: 2}'],
  },
  {
    title: 'The log continues after the snapshot',
    text: 'a sends entry 3 as usual. c now has the same state as the others, without ever having seen entries 1 and 2. In Raft, the snapshot also holds the term of its last entry, because the next entry is checked against it.',
    events: ['a receives {type: "stored"* from c', 'c receives {type: "append"'],
    shown: ['c: applied was 2, is now 3'],
  },
];
