import type { Checked, Lesson } from '../entry.ts';
import { faults as tolerated } from './index.ts';
import { walkthrough } from './walkthrough.ts';

export * from './index.ts';

export const mistake = 'one messenger is caught';

export const lesson: Lesson = {
  title: 'The two generals problem',
  explanation: [
    'Two generals win only if both attack at dawn. They can communicate only by messengers, and any messenger may be captured. This is the problem of agreeing over a network that loses messages.',
    'In this plan, the first general sends a messenger, the second acknowledges, and the first acknowledges that. The first general attacks if one messenger has reached him, and the second if two have.',
    'The plan works if every messenger arrives. No plan of any length is safe if messengers can be lost, so agreement over such a network cannot be guaranteed.',
  ],
  working: 'All three messengers arrive before dawn, so both generals set `attacks` to true.',
  walkthrough,
  bug: 'The code of the generals stays the same. The network may now lose one message.',
  diff: `
-export const check: Checked = { quiescent: true, timely: true, budgets: { duplicates: 1 } };
+export const check: Checked = { quiescent: true, timely: true, budgets: { drops: 1 } };`,
  goal: 'One general attacks alone.',
  question: 'With this change, who attacks at dawn if the first two messengers arrive and the third is captured?',
  answers: ['Only the first general', 'Both generals', 'Neither general'],
  because:
    'The first general has his one messenger, but the second has only one of the two that he needs. In the correct setting no message is lost, and both attack. A fourth messenger would only move the risk to the other general: the sender of the last message that matters cannot know whether it arrived.',
  stepsLeft: 3,
  shown: 'second: attacks was null, is now false',
};

export const check: Checked = { quiescent: true, timely: true, budgets: { drops: 1 } };

export const faults: readonly string[] = [...tolerated, 'drops'];
