import { Part } from '../../../../kernel/process.ts';
import { EARLY } from '../../../../replication/role.ts';
import type { Moment, Outcome } from '../../../../replication/state-machine.ts';
import type { StoreRefusal } from '../../../api/command_pb.ts';
import type { KeyValue } from '../../../api/kv_pb.ts';
import { StoreMachine } from '../../../machine/machine.ts';
import type { Change } from '../../../machine/txn/transaction.ts';
import { CoreMachine } from '../../../sharding/core/machine.ts';
import { GroupMachine } from '../../../sharding/shard/machine.ts';

/**
 * A report to the history checker of the rows that a replica has written. It does not say which request wrote them, so
 * the checker must find a request that would produce these rows.
 */
export type Written = {
  readonly type: 'written';
  readonly rows: readonly KeyValue[];
  /** The group's watermark before the write. Watchers were promised no further events up to this revision. */
  readonly watermark: number;
  /** Whether these are only some of the command's rows. A large command is applied in several steps. */
  readonly isPart: boolean;
};

class WriteReporter extends Part<never, never, never, Written> {
  /**
   * Reports the written rows to the history checker, and returns `result` unchanged. A null result means that the
   * command is only partly applied and continues in a later step.
   */
  report<Result>(result: Result | null, changes: readonly Change[], watermark: number): Result | null {
    if (changes.length > 0)
      this.output({ type: 'written', rows: changes.map(({ kv }) => kv), watermark, isPart: result === null }, EARLY);
    return result;
  }
}

const REPORTER = new WriteReporter();

/** The instrumented state machines report every row that they write to the history checker. */
export class InstrumentedGroup extends GroupMachine {
  override execute(command: Uint8Array, changes: Change[], at: Moment): Outcome | StoreRefusal | null {
    return REPORTER.report(super.execute(command, changes, at), changes, this.watermark);
  }
}

export class InstrumentedCore extends CoreMachine {
  override execute(command: Uint8Array, changes: Change[], at: Moment): Outcome | StoreRefusal | null {
    return REPORTER.report(super.execute(command, changes, at), changes, 0);
  }
}

export class InstrumentedStore extends StoreMachine {
  override execute(command: Uint8Array, changes: Change[], at: Moment): Outcome | StoreRefusal | null {
    return REPORTER.report(super.execute(command, changes, at), changes, 0);
  }
}
