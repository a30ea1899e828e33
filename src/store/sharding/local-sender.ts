import { address, nodeOf } from '../../kernel/address.ts';
import { Part } from '../../kernel/process.ts';
import { EARLY } from '../../replication/role.ts';
import type { CoreUpdate, GroupRequest } from './messages.ts';

/** Lets a replica send messages that are not part of Multi-Paxos to other processes on its node. */
export class LocalSender extends Part<CoreUpdate | GroupRequest> {
  sendTo(process: string, message: CoreUpdate | GroupRequest): void {
    this.send(address(nodeOf(this.self), process), message, EARLY);
  }
}
