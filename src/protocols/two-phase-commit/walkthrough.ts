import type { WalkthroughPage } from '../entry.ts';

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'Phase 1: the coordinator asks',
    text: 'The coordinator logs that transaction 1 has begun, and sends `prepare` to the participants a and b.',
    events: [],
    shown: ['coordinator persists {number: 1, state: "begun"}', 'coordinator sends {type: "prepare"* to b'],
  },
  {
    title: 'A yes vote is a promise',
    text: 'a logs the state `prepared`, and votes yes. It is now in doubt: it has promised to commit if asked, so it may no longer abort on its own, and it may not commit yet either.',
    events: ['a receives {type: "prepare"*choosing true'],
    shown: ['a persists {number: 1, state: "prepared"}', 'a sends *isYes: true'],
  },
  {
    title: 'One vote is not enough',
    text: "The coordinator has a's vote, but must wait for every participant. b prepares and votes yes too. A single no, or a timeout, would abort the transaction.",
    events: ['coordinator receives {type: "vote"* from a', 'b receives {type: "prepare"*choosing true'],
    shown: ['coordinator: votes gains "a"', 'b sends *isYes: true'],
  },
  {
    title: 'Phase 2: the commit point',
    text: 'With both votes, the coordinator logs `committed`. This one disk write decides the transaction. The coordinator then sends the outcome, and a commits.',
    events: ['coordinator receives {type: "vote"* from b', 'a receives {type: "outcome"'],
    shown: ['coordinator persists {number: 1, state: "committed"}', 'a persists {number: 1, state: "committed"}'],
  },
  {
    title: 'A participant in doubt is blocked',
    text: 'The outcome for b is lost, and the coordinator crashes. b asks for the outcome, but gets no answer. It has to wait, however long that takes: for all that it knows, a may have committed or aborted.',
    events: [
      '{type: "outcome"* to b is lost',
      'coordinator crashes',
      "the timer 'ask' fires at b",
      '{type: "outcome?"* is lost',
    ],
    shown: ['b sends {type: "outcome?"'],
  },
  {
    title: 'The log settles it',
    text: 'The coordinator restarts, and finds `committed` in its log. b asks again, learns the outcome, and commits. All three nodes agree.',
    events: [
      'coordinator restarts',
      "the timer 'ask' fires at b",
      'coordinator receives {type: "outcome?"',
      'b receives {type: "outcome"',
    ],
    shown: ['b persists {number: 1, state: "committed"}'],
  },
];
