import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore, processModel } from '../exports/check.ts';
import { type Message, Process } from '../kernel/process.ts';
import { nodes, spec } from './raft/index.ts';

class Monitor extends Process<Message, 'heartbeat'> {
  override onStart(): void {
    this.setTimer('heartbeat', 60_000);
  }

  override onMessage(): void {}
}

test("a timeout is not compared with another kind of process's timer of the same name", () => {
  const all = new Map(Object.entries({ ...nodes, monitor: () => new Monitor() }));
  const model = processModel({ nodes: all, invariants: { ...spec.invariants } });
  assert.deepEqual(explore(model, { limits: { states: 10 } }).violations, []);
});
