/** The messages of the consistency check, as of format 8. They are sent as they are, so their fields cannot be renamed. */
import { count, finite, nullable, number, oneOf, optional, record, text, union } from '../../../kernel/data/schema.ts';
import type { Message } from '../../../kernel/process.ts';
import type { GroupId } from '../../api/shard.ts';
import { shardV6 } from '../../sharding/formats/map.ts';
import { type Page, SECTIONS } from './page.ts';

/** Asks for the hash of a page, once the group's replica has executed `slot`. */
export interface HashRequest {
  readonly type: 'hashRequest';
  /** Random, so that a reply from before a restart matches no request. */
  readonly id: string;
  readonly group: GroupId;
  readonly slot: number;
  readonly page: Page;
}

export interface HashReply {
  readonly type: 'hashReply';
  readonly id: string;
  /** Null if the replica is missing, lags, or cannot read the page any more. */
  readonly hash: number | null;
  /** Last slot that the replica had started to execute when the hash was complete. */
  readonly slot: number;
  /** Time spent computing the hash. */
  readonly costMs?: number;
}

export type CheckMessage = HashRequest | HashReply;

const pageV8 = record<Page>({
  section: ['section', oneOf(...SECTIONS)],
  from: ['from', text],
  to: ['to', text],
  through: ['through', number],
  shard: ['shard', shardV6],
});

const checkMessageV8 = union<CheckMessage>({
  hashRequest: { id: ['id', text], group: ['group', count], slot: ['slot', count], page: ['page', pageV8] },
  hashReply: {
    id: ['id', text],
    hash: ['hash', nullable(count)],
    slot: ['slot', count],
    costMs: ['costMs', optional(finite)],
  },
});

export function isCheckMessage(message: Message): message is CheckMessage {
  return checkMessageV8.check(message, 'ignore') === null;
}
