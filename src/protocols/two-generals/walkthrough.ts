import type { WalkthroughPage } from '../entry.ts';

export const walkthrough: readonly WalkthroughPage[] = [
  {
    title: 'The plan',
    text: 'The generals have agreed on three messengers. The first general will attack if one messenger has reached him, and the second if two have. The first general sends messenger 1: "We attack at dawn."',
    events: [],
    shown: ['first sends *number: 1', 'first is *needed: [1, 2]'],
  },
  {
    title: 'A message needs an acknowledgement',
    text: 'Messenger 1 arrives. The second general now knows the plan, but the first cannot see that. So the second general sends messenger 2 back to confirm it.',
    events: ['second receives *number: 1'],
    shown: ['second sends *number: 2'],
  },
  {
    title: 'So does the acknowledgement',
    text: 'Messenger 2 arrives, and the first general has the one messenger that he needs. Now it is the second general who cannot see whether his message got through. So the first sends messenger 3.',
    events: ['first receives *number: 2'],
    shown: ['first: came was 0, is now 1', 'first sends *number: 3'],
  },
  {
    title: 'The chain has to end',
    text: 'Messenger 3 arrives, and the second general has his two. The plan has no fourth messenger, so nothing acknowledges this one.',
    events: ['second receives *number: 3'],
    shown: ['second: came was 1, is now 2'],
  },
  {
    title: 'Dawn',
    text: 'Each general decides alone, from the messengers that have reached him. In this run all of them arrived, and both generals attack.',
    events: ["the timer 'dawn' fires at first", "the timer 'dawn' fires at second"],
    shown: ['first: attacks was null, is now true', 'second: attacks was null, is now true'],
  },
];
