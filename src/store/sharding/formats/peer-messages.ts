/** The messages that the processes of a shardable node accept from other nodes. */

import { count, list, text, union } from '../../../kernel/data/schema.ts';
import { isPeerMessage } from '../../../replication/schema.ts';
import { REPLICA } from '../../machine/process-names.ts';
import type { SkipRevision } from '../core/skip-revision.ts';
import { preferenceMessageV10 } from '../leader-preference/messages.ts';
import { isReplica, ROUTER } from '../map.ts';
import type { Coordinating } from '../messages.ts';

const coordinatingV7 = union<Coordinating>({ coordinating: { attemptIds: ['attemptIds', list(text)] } });
const skipRevisionV12 = union<SkipRevision>({ skipRevision: { revision: ['revision', count] } });

/** Whether a message from another node to the process `to` is well formed. */
export function isMemberMessage(message: unknown, to: string): boolean {
  if (isPeerMessage(message)) return true;
  if (to === ROUTER) return coordinatingV7.check(message, 'ignore') === null;
  if (to === REPLICA && skipRevisionV12.check(message, 'ignore') === null) return true;
  return isReplica(to) && preferenceMessageV10.check(message, 'ignore') === null;
}
