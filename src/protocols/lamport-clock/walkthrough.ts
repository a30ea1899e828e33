import type { WalkthroughPage } from '../entry.ts';

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'Every event advances the clock',
    text: 'Both clocks start at 0. a has a local event, and increments its clock to 1. In the diagram, each event is labelled with its timestamp.',
    events: ["the timer 'tick' fires at a, choosing null"],
    shown: ['a: time was 0, is now 1'],
  },
  {
    title: 'A message carries a timestamp',
    text: 'Sending is an event too. a increments its clock to 2, and puts that timestamp in a message to b.',
    events: [`the timer 'tick' fires at a, choosing "b"`],
    shown: ['a sends *time: 2} to b'],
  },
  {
    title: 'Timestamps do not tell real time',
    text: "b has a local event, and gives it the timestamp 1. It happened after both of a's events, but b has not heard of them. Such events are concurrent: neither can have caused the other, so their order does not matter.",
    events: ["the timer 'tick' fires at b, choosing null"],
    shown: ['b: time was 0, is now 1'],
  },
  {
    title: 'Receiving moves the clock past the timestamp',
    text: "The message arrives with the timestamp 2, while b's clock is 1. b takes the maximum and adds one: max(1, 2) + 1 = 3. So the receive event has a higher timestamp than the send event.",
    events: ['b receives *time: 2'],
    shown: ['b: time was 1, is now 3'],
  },
  {
    title: 'Timestamps grow along every chain of causes',
    text: 'b replies at 4, and a receives the reply at max(2, 4) + 1 = 5. Follow any path through the diagram, along lanes and arrows: the timestamps always increase.',
    events: [`the timer 'tick' fires at b, choosing "a"`, 'a receives *time: 4'],
    shown: ['b sends *time: 4} to a', 'a: time was 2, is now 5'],
  },
];
