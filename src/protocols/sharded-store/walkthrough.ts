import type { WalkthroughPage } from '../entry.ts';

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'A map assigns keys to groups',
    text: 'Keys belong to partitions, and a map, kept by the core, assigns each partition to a replica group. left has the keys a and b, and right has c. The client wants to write a and c together, so it sends `prepare` to both groups.',
    events: [],
    shown: ['core is *owners: ["left", "left", "right"]', 'client sends {type: "prepare"*put: ["a", "c"]* to right'],
  },
  {
    title: 'A group locks its keys and votes',
    text: 'left gets the number 1 from the sequencer, which numbers the operations of all groups. It locks a, logs its vote, and tells the client that it is prepared.',
    events: ['left receives {type: "prepare"', 'sequencer receives', 'left receives {type: "number"'],
    shown: ['left sends {type: "prepared"*number: 1'],
  },
  {
    title: 'The last vote commits the transaction',
    text: 'right prepares with the number 2. Both votes are now logged, so the transaction is committed, although no node knows that yet. If the client crashed here, another coordinator could ask the groups and finish it.',
    events: ['right receives {type: "prepare"', 'sequencer receives', 'right receives {type: "number"'],
    shown: ['right sends {type: "prepared"*number: 2'],
  },
  {
    title: 'The highest number is the revision',
    text: 'With both votes, the client knows that the transaction is committed at revision 2. It can report that at once, and sends `commit` in the background.',
    events: ['client receives {type: "prepared"* from left', 'client receives {type: "prepared"* from right'],
    shown: ['client: answers[0] is now *revision: 2', 'client sends {type: "commit"* to left'],
  },
  {
    title: 'Both groups write at the same revision',
    text: 'Each group logs the commit, writes its key at revision 2, and releases its lock. A read at any revision sees both writes or neither.',
    events: [
      'left receives {type: "commit"',
      'sequencer receives',
      'left receives {type: "number"',
      'right receives {type: "commit"',
      'sequencer receives',
      'right receives {type: "number"',
    ],
    shown: ['left: shard.rows[0] is now {key: "a", revision: 2', 'right: shard.rows[0] is now {key: "c", revision: 2'],
  },
  {
    title: 'A partition moves: first a copy',
    text: 'To spread the load, the core moves partition 0 to the group new. left sends a copy of its rows, and goes on serving the partition in the meantime.',
    events: [
      'core receives {type: "split"',
      'left receives {type: "give"',
      'new receives {type: "copy"',
      'sequencer receives',
      'new receives {type: "number"',
    ],
    shown: ['left sends {type: "copy"* to new'],
  },
  {
    title: 'The old owner stops first',
    text: 'left gives up the partition, and raises its epoch, so that it refuses requests that were routed with the old map. For a moment no group serves a. That is safe, whereas two owners would not be.',
    events: ['left receives {type: "cede"', 'sequencer receives', 'left receives {type: "number"'],
    shown: ['left: shard.epoch was 1, is now 2', 'left sends {type: "open"* to new'],
  },
  {
    title: 'The new owner starts, and the map changes',
    text: 'new opens the partition, with a at revision 2, and the core updates the map. A client that is refused fetches this map and retries.',
    events: [
      'new receives {type: "open"',
      'sequencer receives',
      'new receives {type: "number"',
      'core receives {type: "opened"',
    ],
    shown: ['core: map.owners[0] was "left", is now "new"'],
  },
];
