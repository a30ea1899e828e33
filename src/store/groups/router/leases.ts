import { StoreRequest, type StoreResponse } from '../../api/command_pb.ts';
import type { LeaseCondition } from '../../machine/auth.ts';
import { fromByteString } from '../../machine/byte-string.ts';
import { refuse } from '../../machine/refusal.ts';
import type { LeaseQuestion } from '../../machine/validate.ts';
import { ALL_KEYS, inOrder, LEASES, type Shard, successorsOf } from '../map.ts';
import type { Answers, Numbers } from '../messages.ts';
import { Judged, type Reply } from './read.ts';
import { ask, done, type Need, type Next, type Outlook, PAUSE, POSITION, run, Task } from './task.ts';

/** Asks the leases' leader, and the groups that have a lease's keys. */
export class LeaseInquiry extends Judged<LeaseQuestion> {
  keys: readonly string[] = [];

  /** A lease's time runs on while the core elects or grows, so it is renewed without the sequencer if there are no users to judge by. */
  override begin(outlook: Outlook): Next<Reply> {
    const isFree =
      this.request.type === 'leaseKeepAlive' && !outlook.auth.state.isEnabled && outlook.map.groups.size > 0;
    return isFree ? this.onKeys(outlook, []) : super.begin(outlook);
  }

  onPermitted({ auth }: Outlook): Next<Reply> {
    return this.afterAll(auth.leaseConditions(this.principal, this.request).map(breachOf), 'onBreaches');
  }

  onBreaches(outlook: Outlook, breaches: string[][]): Next<Reply> {
    const { request } = this;
    if (breaches.flat().length > 0) return done(refuse('permissionDenied'));
    if (request.type !== 'leaseTimeToLive' || !request.keys) return this.onKeys(outlook, []);
    return this.after(run(new LeasedKeySearch({ lease: request.id, within: [] }, Number.POSITIVE_INFINITY)), 'onKeys');
  }

  onKeys({ known }: Outlook, keys: string[]): Next<Reply> {
    this.keys = keys;
    return this.after(
      ask(LEASES.group, { type: 'lease', body: StoreRequest.encode(this.request), through: known }),
      'onResponse',
    );
  }

  onResponse({ known: revision }: Outlook, response: StoreResponse): Next<Reply> {
    if (response.type === 'refused') return done(response);
    const hasKeys = response.type === 'leaseTimeToLive' && response.ttlSeconds >= 0;
    return done(hasKeys ? { ...response, revision, keys: this.keys.map(fromByteString) } : { ...response, revision });
  }
}

/** Finds a key that breaks the condition, if there is any. */
export function breachOf(condition: LeaseCondition): Need<string[]> {
  return run(new LeasedKeySearch(condition, 1));
}

/** Finds the keys of a lease that lie outside of some spans, in order, and so many in each group at most. */
class LeasedKeySearch extends Task<string[]> {
  readonly condition: LeaseCondition;
  readonly keysMax: number;
  position = 0;

  constructor(condition: LeaseCondition, keysMax: number) {
    super();
    this.condition = condition;
    this.keysMax = keysMax;
  }

  begin(): Next<string[]> {
    return this.after(POSITION, 'onPosition');
  }

  onPosition(outlook: Outlook, { position }: Numbers): Next<string[]> {
    const { lease } = this.condition;
    this.position = position;
    return lease === 'all'
      ? this.onLoans(outlook, outlook.map.shards)
      : this.after(ask(LEASES.group, { type: 'loans', lease }), 'onLoans');
  }

  onLoans({ map }: Outlook, loans: readonly Shard[]): Next<string[]> {
    const { condition, keysMax, position: revision } = this;
    const questions = inOrder(loans.flatMap((loan) => successorsOf(map, loan))).map(({ group, epoch }) =>
      ask(group, { type: 'leased', epoch, span: ALL_KEYS, revision, writes: 0, condition, keysMax }),
    );
    return this.afterAll(questions, 'onKeys');
  }

  onKeys(_outlook: Outlook, answers: Answers['leased'][]): Next<string[]> {
    return answers.includes('outdated') ? this.after(PAUSE, 'begin') : done(answers.flat().sort());
  }
}
