import { Part } from '../../../../kernel/index.ts';
import { EARLY, type Outcome } from '../../../../protocols/index.ts';
import type { StoreRefusal } from '../../../../store/api/command_pb.ts';
import type { KeyValue } from '../../../../store/api/kv_pb.ts';
import { CoreMachine } from '../../../../store/groups/core/machine.ts';
import { GroupMachine } from '../../../../store/groups/group/machine.ts';
import type { Change, Transaction } from '../../../../store/machine/transaction.ts';

/** A replica has written these rows. It does not say for whom: the judge has to find a request for each. */
export type Written = {
  readonly type: 'written';
  readonly rows: readonly KeyValue[];
  /** It had told watches that nothing is to come up to here. */
  readonly watermark: number;
  /** The order goes on in another step. */
  readonly isPart: boolean;
};

class Witness extends Part<never, never, never, Written> {
  tell(changes: readonly Change[], watermark: number, isPart: boolean): void {
    if (changes.length > 0)
      this.output({ type: 'written', rows: changes.map(({ kv }) => kv), watermark, isPart }, EARLY);
  }
}

const WITNESS = new Witness();
const KEYS_AT_ONCE_MAX = 2;
const PAGE_ROWS_MAX = 12;

/** The simulated machines tell what they write, and take several steps, or pages, for a handful of keys. */
export class WitnessedGroup extends GroupMachine {
  protected override readonly keysAtOnceMax: number = KEYS_AT_ONCE_MAX;
  override readonly pageRowsMax: number = PAGE_ROWS_MAX;

  protected override executeOn(transaction: Transaction, changes: Change[]): Outcome | StoreRefusal | null {
    const outcome = super.executeOn(transaction, changes);
    WITNESS.tell(changes, this.watermark, outcome === null);
    return outcome;
  }
}

export class WitnessedCore extends CoreMachine {
  protected override readonly keysAtOnceMax: number = KEYS_AT_ONCE_MAX;
  override readonly pageRowsMax: number = PAGE_ROWS_MAX;

  protected override executeOn(transaction: Transaction, changes: Change[]): Outcome | StoreRefusal | null {
    const outcome = super.executeOn(transaction, changes);
    WITNESS.tell(changes, 0, outcome === null);
    return outcome;
  }
}
