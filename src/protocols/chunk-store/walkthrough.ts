import type { WalkthroughPage } from '../entry.ts';

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'Store the replicas',
    text: 'Bob stores a letter of one chunk. The master takes version number 1, and sends the chunk to a and b, because the replication goal here is two. Server c is spare.',
    events: [
      'files receives *"store"',
      'a receives *"keep"',
      'b receives *"keep"',
      'files receives *"kept"* from a',
      'files receives *"kept"* from b',
    ],
    shown: ['files persists {file: "letter", version: 1}', 'files sends *"keep"* to a', 'files sends *"keep"* to b'],
  },
  {
    title: 'A server falls silent',
    text: 'Server a is destroyed, and the master is not notified. Only b and c answer its heartbeat with a report of their replicas. After a timeout, the master declares a dead, so the chunk has one replica left.',
    events: [
      'a receives *"destroy"',
      "the timer 'again' fires",
      'a receives *"heartbeat"',
      'b receives *"heartbeat"',
      'c receives *"heartbeat"',
      'files receives *"report"* from b',
      'files receives *"report"* from c',
      'the timer *"silence"*"a"',
    ],
    shown: ['c sends {type: "report", keys: []}', 'files: locations.get("a") *is now null'],
  },
  {
    title: 'Copy from a current replica',
    text: 'The master asks c to copy version 1 from b. The data goes from server to server, and not through the master. A copy in progress does not count as a replica.',
    events: ["the timer 'again' fires", 'c receives *"copy"'],
    shown: ['files sends *"copy"* to c', 'c sends *"give"*version: 1* to b'],
  },
  {
    title: 'The goal is met again',
    text: 'Server c writes the chunk to its disk, with the version number, and reports it to the master. The letter would now survive the loss of b too.',
    events: ['b receives *"give"', 'c receives *"given"', 'files receives *"kept"* from c'],
    shown: ['c persists *version: 1', 'c sends *"kept"* to files'],
  },
];
