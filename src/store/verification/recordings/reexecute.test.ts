import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, Process, replayTrace } from '../../../exports/kernel.ts';
import { reexecute } from './reexecute.ts';

class Echo extends Process<{ type: 'echo'; text: string }> {
  override onMessage(_from, { text }): void {
    if (text === '') throw new Error('no text');
    this.output(text);
  }
}

test('re-executing an edited trace recomputes its effects, and stops before a step that now throws', () => {
  const nodes = new Map([['a', () => new Echo()]]);
  const steps = ['original', 'edited', '', 'original'].map((text) => ({
    at: 0,
    process: address('a'),
    event: { type: 'message', from: address('b'), message: { type: 'echo', text } },
    choices: [],
    effects: [{ type: 'output', output: 'original', early: false }],
  }));
  const { trace, firstChanged } = reexecute({ steps: [{ at: 0, node: 'a', type: 'boot' }, ...steps] }, nodes);
  assert.deepEqual([firstChanged, replayTrace(trace, nodes)], [3, { type: 'same', steps: 3 }]);
});
