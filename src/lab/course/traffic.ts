import type { Address, NodeId } from '../../kernel/address.ts';
import type { SentMessage } from '../../kernel/node.ts';
import type { Effect } from '../../kernel/process.ts';
import { grouped } from '../../runtimes/check/describe.ts';
import type { RunObserver } from '../../runtimes/sim/options.ts';
import type { Program } from '../external/index.ts';
import { bodyText, recordText } from '../external/reply.ts';
import type { ObservedMessage } from './cluster.ts';
import { checkDestination } from './history.ts';
import { type Lab, type LabTest, TestFailure } from './lab.ts';

const STEPS_MAX_DEFAULT = 100_000;
/** Limits for each step that a run is allowed. They bound the grader's time and memory, whatever the solution does. */
const SENDS_PER_STEP = 2;
const EFFECT_BYTES_PER_STEP = 1_000;
const EXCHANGED_BYTES_PER_STEP = 20_000;
const TYPES_SHOWN = 4;

/** Records the messages of a run, and detects floods and messages to nodes that are not allowed. */
export class Traffic implements RunObserver {
  readonly messages: ObservedMessage[] = [];
  /** The same messages, as the runtimes represent them. */
  readonly sent: SentMessage[] = [];
  /** The first violation. The run stops at the next opportunity. */
  failure: TestFailure | null = null;
  readonly #lab: Lab;
  readonly #test: LabTest;
  readonly #stepsMax: number;
  /** Number of sends by message type. */
  readonly #types = new Map<string, number>();
  readonly #used = { steps: 0, sends: 0, effectBytes: 0, exchangedBytes: 0 };

  constructor(lab: Lab, test: LabTest) {
    this.#lab = lab;
    this.#test = test;
    this.#stepsMax = test.stepsMax ?? STEPS_MAX_DEFAULT;
  }

  /** Returns a program that counts its answers, which contain whole states, towards the run's limit. */
  metered(program: Program): Program {
    return {
      call: (line) => {
        const answer = program.call(line);
        this.#used.exchangedBytes += answer.length;
        return answer;
      },
    };
  }

  onStep(process: Address, effects: readonly Effect[], atMs: number): void {
    this.#used.steps += 1;
    for (const effect of effects) {
      if (effect.type === 'send') this.#onSendEffect(process, effect.to, effect.message.type);
      this.#used.effectBytes += effectText(effect).length;
    }
    this.failure ??= this.#checkLimits(atMs);
  }

  onSend({ from, to, message }: SentMessage, atMs: number): void {
    this.sent.push({ from, to, message });
    this.messages.push({ atMs, from, to, json: bodyText(message) });
  }

  describeTypes(): string {
    const frequent = [...this.#types].sort(([, a], [, b]) => b - a).slice(0, TYPES_SHOWN);
    if (frequent.length === 0) return 'It sent no messages.';
    return `Most frequent messages: ${frequent.map(([type, count]) => `${type} (${grouped(count)})`).join(', ')}.`;
  }

  #onSendEffect(from: NodeId, to: NodeId, type: string): void {
    this.#used.sends += 1;
    this.#types.set(type, (this.#types.get(type) ?? 0) + 1);
    this.failure ??= checkDestination(this.#lab, this.#test, from, to);
  }

  #checkLimits(atMs: number): TestFailure | null {
    const { steps, sends, effectBytes, exchangedBytes } = this.#used;
    const flood = (verb: string, perStep: number, unit: string, advice: string): TestFailure => {
      const excess = `${verb} more than ${grouped(perStep * this.#stepsMax)} ${unit} in ${grouped(Math.ceil(atMs))} ms`;
      return new TestFailure('flood', `the solution ${excess}: ${advice}. ${this.describeTypes()}`);
    };
    const loops = 'look for a timer that is too short, or for messages that trigger each other without end';
    if (steps > this.#stepsMax) return flood('took', 1, 'steps', loops);
    if (sends > SENDS_PER_STEP * this.#stepsMax) return flood('sent', SENDS_PER_STEP, 'messages', loops);
    if (effectBytes > EFFECT_BYTES_PER_STEP * this.#stepsMax)
      return flood('sent and persisted', EFFECT_BYTES_PER_STEP, 'bytes', 'send and persist only what has changed');
    if (exchangedBytes > EXCHANGED_BYTES_PER_STEP * this.#stepsMax)
      return flood('returned', EXCHANGED_BYTES_PER_STEP, 'bytes of state', 'delete what a node no longer needs');
    return null;
  }
}

function effectText(effect: Effect): string {
  if (effect.type === 'send') return bodyText(effect.message);
  if (effect.type === 'persist') return recordText(effect.record);
  return effect.type === 'checkpoint' ? effect.records.map(recordText).join() : '';
}
