import { clone } from '../../kernel/data/clone.ts';
import type { Corruption } from '../../kernel/data/corruption.ts';
import type { SentMessage } from '../../kernel/node.ts';
import type { Effect, Event, Message, StepContext } from '../../kernel/process.ts';
import { errorMessage } from '../../kernel/realms.ts';
import type {
  MessageFate,
  NodeStep,
  ProcessStep,
  Trace,
  TraceHeader,
  TraceNote,
  TraceStep,
} from '../../kernel/traces/trace.ts';
import { corruptionStep } from '../../kernel/traces/trace.ts';

/** Records a run as a trace. Steps are deep-copied, so later mutations do not affect them. */
export class Recorder {
  readonly #header: TraceHeader;
  readonly #steps: TraceStep[] = [];
  #choices: number[] = [];

  constructor(header: TraceHeader) {
    this.#header = header;
  }

  get trace(): Trace {
    return { header: this.#header, steps: this.#steps };
  }

  onChoice(choice: number): void {
    this.#choices.push(choice);
  }

  /** @param error  the error that the process threw, if any */
  onStep(at: number, { self, now }: StepContext, event: Event, effects: readonly Effect[], error?: unknown): void {
    const step: ProcessStep = {
      at,
      ...(now === at ? {} : { now }),
      process: self,
      event,
      choices: this.#choices,
      effects,
      ...(error === undefined ? {} : { error: errorMessage(error) }),
    };
    this.#choices = [];
    this.#steps.push(clone(step));
  }

  onNode(step: NodeStep): void {
    this.#steps.push(step);
  }

  onFate(at: number, type: MessageFate['type'], { from, to, message }: SentMessage, reason: string): void {
    this.#steps.push(clone({ at, type, from, to, message, reason }));
  }

  onCorruption(at: number, { from, to, message }: SentMessage, corruption: Corruption<Message>): void {
    this.#steps.push(clone(corruptionStep(at, { from, to, message }, corruption)));
  }

  /** @param cut  all links that are now cut, if the note reports a change of partitions */
  note(at: number, text: string, cut?: TraceNote['cut']): void {
    this.#steps.push({ at, type: 'note', text, ...(cut && { cut }) });
  }
}
