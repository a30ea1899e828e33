import type { Address } from '../kernel/address.ts';
import type { AnyProcess, Message, Process, Timer } from '../kernel/process.ts';

import type { Suspicion } from './detector.ts';

/** What a process has done, as seen from outside. `atMs` is its node's clock. */
export type Observation<M = Message> =
  | { readonly type: 'send'; readonly message: M }
  | { readonly type: 'receive'; readonly message: M; readonly atMs: number }
  | { readonly type: 'setTimer'; readonly timer: Timer; readonly minMs: number };

/** An event that the model checker passes to a history variable. Inputs have no `output`. */
export interface Observed<M = Message> {
  readonly at: Address;
  readonly output?: Observation<M> | Suspicion;
}

/**
 * Returns a subclass that also outputs what it sends, receives and schedules. A history variable can then judge the
 * process without trusting its own records.
 */
export function observed<C extends new (...given: never[]) => AnyProcess>(Base: C): C {
  const Concrete = Base as unknown as new () => Process<Message, Timer, unknown, Observation> & {
    onMessage(from: Address, message: Message): void;
  };
  class ObservedProcess extends Concrete {
    override onMessage(from: Address, message: Message): void {
      this.output({ type: 'receive', message, atMs: this.now() });
      super.onMessage(from, message);
    }

    protected override send(to: Address, message: Message): void {
      this.output({ type: 'send', message });
      super.send(to, message);
    }

    protected override setTimer(timer: Timer, minMs: number, maxMs?: number): void {
      this.output({ type: 'setTimer', timer, minMs });
      super.setTimer(timer, minMs, maxMs);
    }
  }
  return ObservedProcess as unknown as C;
}
