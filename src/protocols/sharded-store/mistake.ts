import type { Checked, Input, Lesson, Nodes } from '../entry.ts';
import { Forgetful } from './rules/finishing.ts';
import { recovery } from './scenarios.ts';
import { system } from './system.ts';

export * from './index.ts';
export { spec } from './spec.ts';

export const mistake =
  'a group says that it refuses, and does not remember it: then the transaction comes, and is prepared';

export const lesson: Lesson = {
  goal: 'A client is told that both its keys are written, and one never is: find out why.',
  question:
    'The rescuer has asked the right group about a transaction that it had not seen, and is told that it is refused. Then the transaction comes to that group. What does it do?',
  answers: ['It prepares it', 'It refuses it', 'It asks the left group'],
  because: 'It has forgotten its word, by which the rescuer gives up. A refusal has to be remembered like a promise.',
  stepsLeft: 8,
  shown: 'right sends {type: "prepared"',
};

const forgetful = system(recovery, { Shard: Forgetful });

export const nodes: Nodes = forgetful.nodes;
export const inputs: readonly Input[] = forgetful.inputs;
export const check: Checked = forgetful.check;
