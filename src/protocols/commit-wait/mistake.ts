import type { Checked, Larger, Lesson, Nodes } from '../entry.ts';
import type { VariableSize } from '../sizing.ts';
import { chainOfNodes } from './chain.ts';
import { Site } from './commit-wait.ts';
import { pair } from './index.ts';
import { chainAt, size as entrySize } from './size.ts';

export * from './index.ts';

export const mistake = 'a commit becomes visible at once, without the commit wait';

export const lesson: Lesson = {
  title: 'Commit wait (Spanner)',
  explanation: [
    'A transaction that starts after another has committed should get a higher timestamp, even at a site whose clock is slower. This property is called external consistency.',
    'Every clock is within a known uncertainty of the true time, here 7 ms. A site takes the latest time that it could be as the commit timestamp: its clock plus 7 ms. It then waits for just over twice the uncertainty before it makes the commit visible.',
    'After the wait, the timestamp is certainly in the past. Any transaction that starts later gets a higher timestamp, at every site.',
  ],
  working:
    'The first site has a fast clock, and picks timestamp 14. It waits 15 ms before the second transaction can begin. By then even the slow clock of the second site gives a higher timestamp, 15.',
  bug: 'A site makes its commit visible at once, without the wait.',
  diff: `
 protected wait(): void {
-  this.setTimer('it is past', 2 * UNCERTAINTY_MS + 1);
+  this.setTimer('it is past', 0);
 }`,
  goal: 'A later transaction gets an earlier timestamp.',
  question:
    'With this change, the first transaction has committed with timestamp 14, at true time 0. The second begins right away, at a site whose clock is 7 ms slow. Which timestamp does it get?',
  answers: ['0', '14', '15'],
  because:
    'The slow clock reads -7, and adding the uncertainty gives 0. The later transaction is ordered before the earlier one. The correct protocol would have waited 15 ms, and the second timestamp would be 15.',
  stepsLeft: 1,
  shown: 'earth/second: time was null, is now 0',
};

class NeverWaits extends Site {
  protected override wait(): void {
    this.setTimer('it is past', 0);
  }
}

class FirstNeverWaits extends NeverWaits {
  override onStart(): void {
    super.onStart();
    this.begin(0);
  }
}

export const nodes: Nodes = pair((...given) => new NeverWaits(...given));

export const check: Checked = { clocks: 'byTimers', timely: true };

/** The first site begins by itself. A simulation may never send the input, and then no transaction would be done. */
export const larger: Larger = {
  nodes: chainOfNodes(
    ['first', 'second'],
    (...given) => new NeverWaits(...given),
    (...given) => new FirstNeverWaits(...given),
  ),
  inputs: [],
};

export const size: VariableSize = {
  ...entrySize,
  at: (count) =>
    chainAt(
      count,
      (...given) => new NeverWaits(...given),
      (...given) => new FirstNeverWaits(...given),
    ),
};
