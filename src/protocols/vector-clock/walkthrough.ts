import type { WalkthroughPage } from '../entry.ts';

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'One counter for each process',
    text: 'A vector lists how many events of a, b and c a process knows of. a sends a message to b. That is its first event, so it increments its own counter, and the message carries [1,0,0].',
    events: [`the timer 'tick' fires at a, choosing "b"`],
    shown: ['a sends *time: Map {"a" => 1}* to b'],
  },
  {
    title: 'Concurrent events',
    text: 'c sends a message to b too, with [0,0,1]. Compare that with [1,0,0]: each vector is ahead in one component. This is how vectors show that two events are concurrent.',
    events: [`the timer 'tick' fires at c, choosing "b"`],
    shown: ['c sends *time: Map {"c" => 1}* to b'],
  },
  {
    title: 'Receiving merges the vectors',
    text: "b receives c's message. It takes the maximum of each component, and then counts the receive event as its own first event: [0,1,1].",
    events: ['b receives * from c'],
    shown: ['b: happened[0] is now *time: Map {"c" => 1, "b" => 1}'],
  },
  {
    title: 'Knowledge is passed on',
    text: "b sends a message to a with [0,2,1], and a merges that into [2,2,1]. a has never heard from c, yet its vector counts c's event. [0,0,1] is at most [2,2,1] in every component, so c's event happened before this one.",
    events: [`the timer 'tick' fires at b, choosing "a"`, 'a receives * from b'],
    shown: [
      'b sends *time: Map {"c" => 1, "b" => 2}',
      'a: happened[1] is now *time: Map {"a" => 2, "c" => 1, "b" => 2}',
    ],
  },
  {
    title: 'A late message',
    text: "a's message finally reaches b, whose vector becomes [1,3,1]. The latest events of a and b are concurrent: [2,2,1] is ahead in the first component, and [1,3,1] in the second.",
    events: ['b receives * from a'],
    shown: ['b: happened[2] is now *time: Map {"c" => 1, "b" => 3, "a" => 1}'],
  },
];
