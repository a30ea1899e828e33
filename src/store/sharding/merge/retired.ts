/**
 * A router may still have calls for a group that a merge has deleted: its map was stale, or it is recovering a
 * transaction in which the group participated. The router then gives the reply that the group would have given. That
 * reply is known, because a group is deleted only after it has handed off all its keys and discarded all its votes.
 */
import type { CommandResult } from '../messages.ts';
import type { GroupCall } from '../router/task.ts';

const REFUSED: CommandResult = { type: 'refused', number: 0, behind: null };
const DONE: CommandResult = { type: 'done', number: 0 };

/**
 * Returns the reply that a deleted group would have given. Returns null for the steps of a split or merge, whose task
 * is canceled by the same map that shows the group as deleted.
 */
export function replyOfRetiredGroup(call: GroupCall): CommandResult | 'outdated' | true | null {
  if (call.type === 'question') {
    if (call.query.type === 'released') return true;
    return 'epoch' in call.query && call.query.epoch !== null ? 'outdated' : null;
  }
  switch (call.command.type) {
    // If the group did execute the request, the retry finds its deduplication record in the merged group.
    case 'write':
    case 'prepare':
    case 'inquire':
    case 'reprieve':
      return REFUSED;
    case 'commit':
    case 'drop':
    case 'release':
    case 'compactPastLocks':
    case 'noop':
      return DONE;
    default:
      return null;
  }
}
