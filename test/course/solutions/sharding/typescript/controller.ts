import type { Call, Configuration, Poll, Return } from './common.ts';
import type { Service } from './replica.ts';

export type AdminRequest =
  { type: 'query' } | { type: 'join' | 'leave'; group: string } | { type: 'move'; shard: number; group: string };
type Data = { history: Configuration[]; replies: Record<string, Return> };

/** Gives the larger shares to the groups that have the most shards, and moves only what exceeds a share. */
function rebalance(owners: string[], members: string[]) {
  const size = (group: string) => owners.filter((owner) => owner === group).length;
  const ranked = members.toSorted((a, b) => size(b) - size(a));
  const places = owners.map((_, index) => ranked[index % ranked.length]);
  const kept = owners.map((owner) => (places.includes(owner) ? places.splice(places.indexOf(owner), 1)[0] : null));
  return kept.flatMap((owner) => owner ?? places.splice(0, 1));
}

/** Returns null if the change is refused. */
function successor(latest: Configuration, request: Exclude<AdminRequest, { type: 'query' }>): Configuration | null {
  const { group } = request;
  const number = latest.number + 1;
  if (latest.members.includes(group) === (request.type === 'join')) return null;
  if (request.type === 'move') return { ...latest, number, owners: latest.owners.with(request.shard, group) };
  const members = request.type === 'join' ? [...latest.members, group] : latest.members.filter((old) => old !== group);
  return members.length === 0 ? null : { number, members, owners: rebalance(latest.owners, members) };
}

function administer({ history }: Data, request: AdminRequest) {
  const latest = history[history.length - 1];
  const next = request.type === 'query' ? latest : successor(latest, request);
  if (next === null) return { type: 'refused' };
  history[next.number] = next;
  return { type: `${request.type}_ok`, ...next };
}

export const controller: Service<Data, Call<AdminRequest> | Poll> = {
  init: ({ initial }) => ({ history: [initial], replies: {} }),

  // A stale answer to a poll is harmless, so it needs no log entry.
  answer(node, { history }, src, message) {
    if (message.type !== 'poll') return false;
    const configuration = history.at(message.number ?? -1);
    if (configuration !== undefined) node.send(src, { type: 'configuration', configuration });
    return true;
  },

  apply(node, data, message) {
    const { client, seq, request } = message as Call<AdminRequest>;
    const isNewRequest = seq > (data.replies[client]?.seq ?? 0);
    if (isNewRequest) data.replies[client] = { type: 'return', seq, result: administer(data, request) };
    node.send(client, data.replies[client]);
  },
};
