/** The messages between the replicas of a group, which are sent verbatim. */
import { count, flag, optional, type Schema, text, union } from '../../../kernel/data/schema.ts';
import type { Message } from '../../../kernel/process.ts';

/** Asks a voter whether it could lead. To count as caught up, it must have executed the slot `chosen`. */
export type LeaderProbe = { readonly type: 'leaderProbe'; readonly id: number; readonly chosen: number };

export type LeaderProbeReply = {
  readonly type: 'leaderProbeReply';
  readonly id: number;
  readonly incarnation: number;
  readonly domain: string;
  readonly leaderDomain?: string;
  readonly canLead: boolean;
};

/** An operator has asked the leader of `round` to transfer leadership to the receiver. */
type HoldLeadership = { readonly type: 'holdLeadership'; readonly round: number };

export type PreferenceMessage = LeaderProbe | LeaderProbeReply | HoldLeadership;

/** Local message from the replica manager to a shard's replica; see `LeaderPreference.isDeclining`. */
export type DeclineLeadership = { readonly type: 'declineLeadership'; readonly isDeclining: boolean };

export const preferenceMessageV10: Schema<PreferenceMessage> = union<PreferenceMessage>({
  leaderProbe: { id: ['id', count], chosen: ['chosen', count] },
  leaderProbeReply: {
    id: ['id', count],
    incarnation: ['incarnation', count],
    domain: ['domain', text],
    leaderDomain: ['leaderDomain', optional(text)],
    canLead: ['canLead', flag],
  },
  holdLeadership: { round: ['round', count] },
});

export function isPreferenceMessage(message: Message): message is PreferenceMessage {
  return message.type === 'leaderProbe' || message.type === 'leaderProbeReply' || message.type === 'holdLeadership';
}
