import type { Checked, Lesson, Nodes } from '../entry.ts';
import type { VariableSize } from '../sizing.ts';
import { Cell } from './compare-and-set.ts';
import { adders } from './index.ts';
import { sizeWith } from './size.ts';

export * from './index.ts';

export const mistake = 'the register stores the new value without comparing the old one';

export const lesson: Lesson = {
  title: 'Compare-and-set',
  explanation: [
    'If two clients each read a counter and write back the value plus one, one write can overwrite the other. This is a lost update.',
    'A compare-and-set write names the value that the client has read. The register stores the new value only if it still holds that one. If the comparison fails, the client reads again and retries.',
    'No increment is lost. No client holds a lock, so a client that crashes cannot block the others.',
  ],
  working:
    "Ann and Bob both read 0. Ann's write succeeds and Bob's fails, so Bob reads again. After some retries, their four increments leave the counter at 4.",
  bug: 'The register no longer compares the expected value with its current value.',
  diff: `
 protected matches(expected: number): boolean {
-  return expected === this.value;
+  return true;
 }`,
  goal: 'Two increments succeed, but the counter is 1.',
  question:
    "With this change, Ann and Bob have both read 0, and both ask to change 0 to 1. Ann's write has succeeded. What happens to Bob's?",
  answers: [
    'It succeeds, and the counter is 1',
    'It fails, and Bob reads the counter again',
    'It succeeds, and the counter is 2',
  ],
  because:
    "Bob's 1 overwrites Ann's 1, so one increment is lost. The correct register would refuse the write, and Bob would read 1 and then store 2.",
  stepsLeft: 3,
  shown: 'cell sends {type: "is set", isDone: true} to bob',
};

class NeverCompares extends Cell {
  protected override matches(): boolean {
    return true;
  }
}

export const nodes: Nodes = adders(['ann', 'bob'], 1, () => new NeverCompares());

export const check: Checked = {};

/** These adders have no timeout, so a lost message would stop them even without the bug. */
export const faults: readonly string[] = ['pauses', 'reordering', 'delays', 'disks', 'clocks'];

export const size: VariableSize = sizeWith(NeverCompares);
