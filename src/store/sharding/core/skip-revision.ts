/**
 * Advances a store without shards by one revision without a write, and compacts there, for a purge.
 *
 * Release 0.10 would move the revision back if a write overtook that jump, and a member may be rolled back to it. So the
 * leader ignores the request unless it names the next revision, and no command is in flight.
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

/** It has no state, so a replica creates one for each request. */
export class RevisionSkipper extends Part<SkipRevision, never, never, never> {
  onRequest(from: Address, message: SkipRevision, replica: Replica, machine: CoreMachine): void {
    const { leader } = replica.election;
    if (leader !== null && leader !== replica.node) {
      if (nodeOf(from) === replica.node) this.send(address(leader, REPLICA), message);
      return;
    }
    if (machine.state.map.version > 0 || message.revision !== machine.versions.revision + 1) return;
    const commands = jumpCommands(message.revision, machine.corruptAlarms);
    const encoded = commands.map((command) => encodeEnvelope(coreCommandV6, command));
    replica.leader.proposeIfIdle(encoded, replica);
  }
}
