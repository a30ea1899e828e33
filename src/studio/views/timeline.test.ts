import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, equal, Process, type Trace, type TraceStep } from '../../exports/kernel.ts';
import { Simulation } from '../../exports/sim.ts';
import { MessageEnd, StepKind, timelineOf } from './timeline.ts';

type Ball = { readonly type: 'ping' | 'pong'; readonly round: number };

/** Plays ping-pong, and serves again when a ball is lost. */
class Player extends Process<Ball, 'serve'> {
  private round = 0;

  override onStart(): void {
    this.setTimer('serve', 10);
  }

  override onMessage(from: string, { type, round }: Ball): void {
    this.round = round;
    if (type === 'ping') this.send(address(from), { type: 'pong', round: round + 1 });
  }

  override onTimer(): void {
    if (this.self === 'a') this.send(address('b'), { type: 'ping', round: this.round });
    this.setTimer('serve', 10);
  }
}

function played(): Trace {
  const simulation = new Simulation({
    seed: 1,
    record: true,
    nodes: new Map(['a', 'b'].map((node) => [node, () => new Player()])),
    network: { loss: 0.2, duplication: 0.2 },
  });
  simulation.at(500, () => simulation.crash('b'));
  simulation.at(600, () => simulation.restart('b'));
  simulation.at(700, () => simulation.partition([['a', 'b']]));
  simulation.at(800, () => simulation.heal());
  simulation.run({ untilMs: 1_000 });
  return simulation.trace;
}

test('each message leads back to the step that sent it, and each timer to the one that set it', () => {
  const { steps } = played();
  const { cause, count } = timelineOf({ header: HEADER, steps });
  assert.equal(count, steps.length);
  for (const [index, step] of steps.entries()) {
    if (!('process' in step) || step.event.type === 'start') continue;
    const before = steps[cause[index] ?? -1];
    assert.ok(before !== undefined && 'process' in before, `step ${index} comes from nowhere`);
    const { event } = step;
    const isIt = before.effects.some((effect) => {
      if (event.type === 'timer') return effect.type === 'setTimer' && effect.timer === event.timer;
      return effect.type === 'send' && event.type === 'message' && equal(effect.message, event.message);
    });
    assert.ok(isIt, `step ${index} is not of step ${cause[index]}`);
  }
});

test('each copy of a message has a row that records how it ended', () => {
  const { steps } = played();
  const { messages, kind, nodes } = timelineOf({ header: HEADER, steps });
  const count = (is: (step: TraceStep) => boolean): number => steps.filter(is).length;
  const ends = (end: MessageEnd): number => messages.end.filter((each) => each === end).length;
  assert.equal(ends(MessageEnd.arrived), kind.filter((each) => each === StepKind.message).length);
  assert.equal(
    ends(MessageEnd.lost),
    count((step) => 'reason' in step && step.type === 'lost'),
  );
  const copies = messages.isCopy.filter((each) => each === 1).length;
  assert.ok(copies > 0);
  assert.equal(
    copies,
    count((step) => 'reason' in step && step.type === 'duplicated'),
  );
  assert.deepEqual(nodes, ['a', 'b']);
});

test('a partition lasts from the step that starts it to the step that heals it', () => {
  const { steps } = played();
  const { cuts } = timelineOf({ header: HEADER, steps });
  const notes = steps.flatMap((step, index) => ('text' in step ? [index] : []));
  assert.deepEqual(cuts, [{ from: 0, to: 1, beginsIn: notes[0], endsIn: notes[1] }]);
});

test('a recorded member has lanes for its peers, although their sends were not recorded', () => {
  const message = { type: 'hello' };
  const step = { at: 3, process: address('a'), event: { type: 'message', from: address('b'), message } as const };
  const { nodes, messages, cause } = timelineOf({ header: HEADER, steps: [{ ...step, choices: [], effects: [] }] });
  assert.deepEqual([nodes, [...messages.sentIn], [...messages.endedIn], [...cause]], [['a', 'b'], [-1], [0], [-1]]);
});

const HEADER = { format: 'coterie-trace', version: 1, origin: 'sim', subject: 'ping-pong' } as const;
