import type { WalkthroughPage } from '../entry.ts';

const begins = (client: string): string => `the timer {type: "invoke", client: "${client}"} fires`;
const ends = (client: string): string => `clients receives {type: "reply", client: "${client}"`;

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'An operation takes time',
    text: 'The key x is empty, and has a copy on two servers. Ann begins to put "1". The picture draws each operation as a bar from its request to its reply. Her bar is still open: she cannot know whether the put has taken effect.',
    events: [begins('ann'), 'primary receives {type: "request", client: "ann"'],
    shown: ['primary: version was 0, is now 1'],
  },
  {
    title: 'A get during a put may return the old value',
    text: 'Cid reads from the follower, which has not heard of the put, and gets the empty value. That is allowed. His get overlaps the put, so it may be ordered first. The dot marks an instant at which it can have taken effect.',
    events: [begins('cid'), 'follower receives {type: "request"', ends('cid')],
    shown: ['clients receives {type: "reply", client: "cid", sequence: 1, value: ""}'],
  },
  {
    title: 'Or it may return the new value',
    text: 'Both servers now store "1", but the reply to Ann is lost. Bob reads from the primary and gets "1", although her put has not ended. That is allowed too: place the put between the two gets. Read from left to right, the dots are a run of a single copy.',
    events: [
      'follower receives {type: "copy"',
      'primary receives {type: "stored"',
      '{type: "reply", client: "ann"* is lost',
      begins('bob'),
      'primary receives {type: "request", client: "bob"',
      ends('bob'),
    ],
    shown: ['clients receives {type: "reply", client: "bob", sequence: 1, value: "1"}'],
  },
  {
    title: 'A retry is still the same operation',
    text: 'Ann sends her request again. The primary recognizes it, and this reply arrives. The history shows no messages: her bar has only grown longer, and it still has just one dot. A server that executed an append twice would return a value that no order explains.',
    events: [
      'the timer {type: "retry", client: "ann"',
      'primary receives {type: "request", client: "ann"',
      ends('ann'),
    ],
    shown: [
      'clients sends {type: "request", client: "ann", sequence: 1',
      'clients receives {type: "reply", client: "ann"',
    ],
  },
  {
    title: 'Each dot stays inside its bar',
    text: 'Cid begins a second get. His whole bar is to the right of Ann\'s, so his dot must follow her dot, whichever server he asks. The only result that he may get is "1".',
    events: [begins('cid')],
    shown: ['clients sends {type: "request", client: "cid", sequence: 2'],
  },
  {
    title: "Reading a lab's failure report",
    text: 'Cid gets "1". Had he got another value, `lab test` would print his reply as the one that no order explains. Then it prints the end of the longest order that explains the other replies: the dots, from left to right. Work out the value after that order, and compare. Last come any operations that ran at the same time.',
    events: ['follower receives {type: "request"', ends('cid')],
    shown: ['clients receives {type: "reply", client: "cid", sequence: 2, value: "1"}'],
  },
];
