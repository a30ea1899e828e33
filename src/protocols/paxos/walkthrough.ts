import type { WalkthroughPage } from '../entry.ts';

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'Proposers and acceptors',
    text: 'The proposers x and y each want their own value to be chosen. The acceptors a, b and c vote. Each attempt has a unique ballot number: x sends `prepare` for ballot 1, and y for ballot 2. The messages of y are slow.',
    events: [],
    shown: ['x sends {type: "prepare", ballot: 1}', 'y sends {type: "prepare", ballot: 2}'],
  },
  {
    title: 'Phase 1: acceptors promise',
    text: 'a and b promise not to vote in any ballot below 1, and report that they have not voted yet. Each writes its promise to disk before it replies.',
    events: ['a receives {type: "prepare", ballot: 1', 'b receives {type: "prepare", ballot: 1'],
    shown: ['a persists {promised: 1}', 'b sends {type: "promise", ballot: 1, vote: null}'],
  },
  {
    title: 'A majority of promises allows a proposal',
    text: 'x has promises from two of the three acceptors, and does not wait for c. Neither reported a vote, so x is free to propose its own value, "of x".',
    events: ['x receives {type: "promise"* from a', 'x receives {type: "promise"* from b'],
    shown: ['x sends {type: "accept", ballot: 1, value: "of x"}'],
  },
  {
    title: 'Phase 2: a majority of votes chooses the value',
    text: 'a and b vote for "of x". With the second vote the value is chosen, although no node knows that yet. x learns it when both replies have arrived.',
    events: [
      'a receives {type: "accept", ballot: 1',
      'b receives {type: "accept", ballot: 1',
      'x receives {type: "accepted"* from a',
      'x receives {type: "accepted"* from b',
    ],
    shown: ['x: chosen was null, is now "of x"'],
  },
  {
    title: 'A minority may fail',
    text: 'a crashes. Its vote stays on its disk, but y cannot ask for it. y has heard nothing of ballot 1, and still wants its own value.',
    events: ['a crashes'],
    shown: ['a crashes'],
  },
  {
    title: 'Any two majorities overlap',
    text: 'The `prepare` of y reaches b and c, and both promise. c has never voted. But every majority includes an acceptor that voted in ballot 1, and here that is b, which reports its vote.',
    events: ['c receives {type: "prepare", ballot: 2', 'b receives {type: "prepare", ballot: 2'],
    shown: [
      'c sends {type: "promise", ballot: 2, vote: null}',
      'b sends {type: "promise", ballot: 2, vote: {ballot: 1, value: "of x"}}',
    ],
  },
  {
    title: 'A proposer adopts the reported value',
    text: 'y cannot tell whether "of x" was chosen, only that it may have been. So y gives up its own value, and proposes "of x" in ballot 2.',
    events: ['y receives {type: "promise"* from c', 'y receives {type: "promise"* from b'],
    shown: ['y sends {type: "accept", ballot: 2, value: "of x"}'],
  },
  {
    title: 'Both ballots choose the same value',
    text: 'b and c vote in ballot 2, and y learns that "of x" is chosen. Two proposers have completed two ballots with different majorities, and they agree.',
    events: [
      'b receives {type: "accept", ballot: 2',
      'c receives {type: "accept", ballot: 2',
      'y receives {type: "accepted"* from b',
      'y receives {type: "accepted"* from c',
    ],
    shown: ['y: chosen was null, is now "of x"'],
  },
];
