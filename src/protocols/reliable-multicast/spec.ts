import type { Address } from '../../kernel/address.ts';
import type { Spec, World } from '../../kernel/spec.ts';
import type { Post } from '../group.ts';
import { allAreUp, integrity, isSame } from '../group-spec.ts';
import { DiffusingMember } from './reliable-multicast.ts';

type Located = readonly [Address, DiffusingMember<Post>];

const members = (world: World): Located[] => world.all<DiffusingMember<Post>>(DiffusingMember);
const correct = (world: World): Located[] => members(world).filter(([, { hasCrashed }]) => !hasCrashed);

/** Validity: every correct member delivers all messages of every correct member. */
export function validity(world: World): boolean {
  const deliversAllOf = (shown: readonly Post[], [sender, { posts }]: Located): boolean =>
    shown.filter(({ from }) => from === sender).length === posts;
  const all = correct(world);
  return allAreUp(world) && all.every(([, { shown }]) => all.every((sender) => deliversAllOf(shown, sender)));
}

/** Agreement: once nothing is left to send, all correct members have delivered the same messages. */
export function allOrNone(world: World): boolean {
  const all = correct(world).map(([, member]) => member);
  return (
    allAreUp(world) &&
    all.every(({ written, posts, unsent }) => written === posts && unsent.length === 0) &&
    all.every(({ shown }) => shown.every((post) => all.every((other) => hasDelivered(other, post))))
  );
}

/** A crashed member has lost the record of its deliveries, so any further delivery could be a duplicate. */
export function crashStop(world: World): string | null {
  const active = members(world).find(([, { hasCrashed, shown }]) => hasCrashed && shown.length > 0);
  return active === undefined ? null : `${active[0]} delivers a message after its crash`;
}

/** The sender of a message has crashed, and only some of the correct members have delivered the message. */
export function senderCrashesMidway(world: World): boolean {
  const all = correct(world);
  const isStranded = (post: Post): boolean =>
    all.every(([at]) => at !== post.from) && all.some(([, other]) => !hasDelivered(other, post));
  return all.some(([, { shown }]) => shown.some(isStranded));
}

function hasDelivered({ shown }: DiffusingMember<Post>, post: Post): boolean {
  return shown.some((other) => isSame(post, other));
}

export const spec: Spec = {
  invariants: { integrity, crashStop },
  goals: { senderCrashesMidway },
  eventually: { allOrNone, validity },
};
