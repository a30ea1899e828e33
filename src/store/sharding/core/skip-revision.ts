/**
 * Advances a store without shards by one revision without a write, and compacts there, for a purge.
 *
 * Release 0.10 would move the revision back if a write overtook that jump, and a member may be rolled back to it. So the
 * leader holds new commands back until those in flight are executed, and then jumps only if the request still names the
 * next revision.
 */
import { type Address, address, nodeOf } from '../../../kernel/address.ts';
import { Part } from '../../../kernel/process.ts';
import type { Replica } from '../../../replication/replica.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { jumpCommands } from '../disaster-recovery/commands.ts';
import { coreCommandV6 } from '../formats/requests.ts';
import { encodeEnvelope } from '../messages.ts';
import type { CoreMachine } from './machine.ts';

export interface SkipRevision {
  readonly type: 'skipRevision';
  readonly revision: number;
}

export class RevisionSkipper extends Part<SkipRevision, never, never, never> {
  /** The revision to which a jump was last requested, or 0. */
  revision = 0;

  onRequest(from: Address, message: SkipRevision, replica: Replica, machine: CoreMachine): void {
    const { leader } = replica.election;
    if (leader !== null && leader !== replica.node) {
      if (nodeOf(from) === replica.node) this.send(address(leader, REPLICA), message);
      return;
    }
    if (!isNext(message.revision, machine)) return;
    this.revision = message.revision;
    replica.leader.proposeWhenIdle();
  }

  /** Returns the commands that make the revision jump. Must be called only while no command is in flight. */
  commands(machine: CoreMachine): Uint8Array[] {
    if (!isNext(this.revision, machine)) return [];
    return jumpCommands(this.revision, machine.corruptAlarms).map((command) => encodeEnvelope(coreCommandV6, command));
  }
}

function isNext(revision: number, { state, versions }: CoreMachine): boolean {
  return state.map.version === 0 && revision === versions.revision + 1;
}
