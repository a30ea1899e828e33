import { StoreRequest } from '../../api/command_pb.ts';
import type { Shard } from '../../api/shard.ts';
import { refusalIn } from '../../machine/outcome.ts';
import { txn } from '../../machine/requests.ts';
import type { Attempt, CommandResult, RequestId } from '../messages.ts';
import { RecoveryTask } from './recovery.ts';
import { type Continuation, done, sendCommand, subtask, Task, type TaskContext } from './task.ts';

/**
 * Makes sure that a write request is never executed, so that its client can be told `unavailable`. Returns false if the
 * request has been executed or may still be.
 *
 * A reply such as `waiting` does not prove that, because a duplicate of the command may be in flight, here or at another
 * router. So this task writes an empty command under the request's id to a shard that every attempt must include. The
 * shard records the refusal `moved` for the id, and returns it to every later copy. It records nothing if the id already
 * has an outcome, or if an attempt of the request holds locks there.
 */
export class FenceTask extends Task<boolean> {
  readonly requestId: RequestId;
  readonly shard: Shard;
  /** An undecided attempt of the request, whose locks must be released first. Null if there is none. */
  readonly attempt: Attempt | null;

  constructor(requestId: RequestId, shard: Shard, attempt: Attempt | null) {
    super();
    this.requestId = requestId;
    this.shard = shard;
    this.attempt = attempt;
  }

  begin(context: TaskContext): Continuation<boolean> {
    return this.attempt === null ? this.send(context) : this.after(subtask(new RecoveryTask(this.attempt)), 'send');
  }

  send({ authRevision, knownRevision: age }: TaskContext): Continuation<boolean> {
    const { requestId } = this;
    const { group, epoch } = this.shard;
    const body = StoreRequest.encode(txn([], []));
    return this.after(
      sendCommand(group, { type: 'write', requestId, age, authRevision, epoch, rejection: 'moved', body }),
      'onResult',
    );
  }

  onResult(_context: TaskContext, result: CommandResult): Continuation<boolean> {
    return done(result.type === 'executed' && refusalIn(result.outcome)?.code === 'moved');
  }
}
