import { address, nodeOf, Part } from '../../kernel/index.ts';
import { EARLY } from '../../protocols/index.ts';
import type { CoreNews, GroupRequest } from './messages.ts';

/** A replica speaks through this to other processes of its node, in messages that are not Multi-Paxos's. */
export class Neighbour extends Part<CoreNews | GroupRequest> {
  tell(process: string, message: CoreNews | GroupRequest): void {
    this.send(address(nodeOf(this.self), process), message, EARLY);
  }
}
