import { afterPrefix } from '../../../kernel/storage/storage.ts';
import type { Consequences, Executed, Moment, Outcome, StateMachine } from '../../../replication/state-machine.ts';
import { outcomeOf, replyOf } from './outcome.ts';
import { ROWS } from './replica-storage.ts';

/** @deprecated The state machine of version 0.1. Implement `StateMachine`. */
export interface OldStateMachine {
  /** Executes a command and returns the reply, which is plain data. */
  apply(command: Uint8Array, at: Moment): unknown;
  read(query: unknown): unknown;
  /** Rebuilds the state in memory from the storage: at boot, and after a snapshot. */
  reload(): void;
}

/** Adapts a state machine of version 0.1 to the current `StateMachine` interface. */
export class MachineAdapter implements StateMachine {
  readonly rows: string = ROWS;
  readonly derived: string = afterPrefix(ROWS);
  readonly machine: OldStateMachine;

  constructor(machine: OldStateMachine) {
    this.machine = machine;
  }

  apply(command: Uint8Array, { slot, timeMs }: Moment): Executed {
    const at = { slot, timeMs, principal: '' };
    return { outcome: outcomeOf(this.machine.apply(command, at)), messages: [] };
  }

  answer(_command: Uint8Array, outcome: Outcome): unknown {
    return replyOf(outcome);
  }

  read(query: unknown): unknown {
    return this.machine.read(query);
  }

  reload(): boolean {
    this.machine.reload();
    return true;
  }

  removedBelow(): string {
    return ROWS;
  }

  takesRoom(): boolean {
    return true;
  }

  wakeAtMs(): number {
    return Number.POSITIVE_INFINITY;
  }

  wake(): Consequences {
    return { messages: [] };
  }

  due(): readonly Uint8Array[] {
    return [];
  }

  consult(): null {
    return null;
  }

  save(): boolean {
    return true;
  }

  lead(): void {}
  trim(): void {}
  derive(): void {}
}
