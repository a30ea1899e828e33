import type { Address } from '../kernel/address.ts';
import type { Message, Timer } from '../kernel/process.ts';
import type { World } from '../kernel/spec.ts';
import { Member, type Post } from './group.ts';

type AnyMember = Member<Message, Timer, unknown>;
const nameOf = ({ from, number }: Post): string => `${from}'s ${number}`;

export const isSame = (a: Post, b: Post): boolean => a.number === b.number && a.from === b.from;

const members = (world: World): (readonly [Address, AnyMember])[] => world.all<AnyMember>(Member);

/** Whether no member is down. A liveness property must not become true only because a member is missing. */
export function allAreUp(world: World): boolean {
  const up = members(world);
  return up.some(([, { others }]) => others.length === up.length - 1);
}

/** Liveness for members that recover from crashes: every member has delivered every message. */
export function allAreShown(world: World): boolean {
  const all = members(world).reduce((sum, [, { posts }]) => sum + posts, 0);
  return allAreUp(world) && members(world).every(([, { shown }]) => shown.length === all);
}

/** Integrity: a member delivers a message at most once, and only if its sender has multicast it. */
export function integrity(world: World): string | null {
  const all = members(world);
  // A sender that is down, or that has stopped and so has no messages, no longer shows what it multicast.
  const written = new Map(all.filter(([, { posts }]) => posts > 0).map(([at, member]) => [at, member.written]));
  for (const [at, { shown }] of all) {
    for (const [index, post] of shown.entries()) {
      if (shown.findIndex((other) => isSame(post, other)) < index) return `${at} delivers ${nameOf(post)} twice`;
      const isInvented = post.number > (written.get(post.from) ?? Number.POSITIVE_INFINITY);
      if (isInvented) return `${at} delivers ${nameOf(post)}, which ${post.from} has not multicast`;
    }
  }
  return null;
}

/** FIFO order: each sender's messages are delivered in the order sent, without gaps or duplicates. */
export function inOrderOfAuthors(world: World): string | null {
  for (const [at, { shown }] of members(world)) {
    const last = new Map<Address, number>();
    for (const post of shown) {
      if (post.number !== (last.get(post.from) ?? 0) + 1) return `${at} delivers ${nameOf(post)} out of order`;
      last.set(post.from, post.number);
    }
  }
  return null;
}

/** Causal order: a message is delivered only after all that its sender had delivered before sending it. */
export function inOrderOfCauses(world: World): string | null {
  const causes = new Map<string, ReadonlyMap<Address, number>>();
  for (const [at, { shown }] of members(world)) {
    eachWithCounts(shown, (post, counts) => {
      if (post.from === at) causes.set(nameOf(post), new Map(counts));
      return null;
    });
  }
  for (const [at, { shown }] of members(world)) {
    const wrong = eachWithCounts(shown, (post, counts) => {
      const missing = [...(causes.get(nameOf(post)) ?? [])].find(
        ([sender, count]) => count > (counts.get(sender) ?? 0),
      );
      if (missing === undefined) return null;
      return `${at} delivers ${nameOf(post)} before ${nameOf({ from: missing[0], number: missing[1] })}, which causally precedes it`;
    });
    if (wrong !== null) return wrong;
  }
  return null;
}

/** Calls `check` with each post and the number of earlier posts per sender. Returns the first violation, or null. */
function eachWithCounts(
  posts: readonly Post[],
  check: (post: Post, counts: ReadonlyMap<Address, number>) => string | null,
): string | null {
  const counts = new Map<Address, number>();
  for (const post of posts) {
    const wrong = check(post, counts);
    if (wrong !== null) return wrong;
    counts.set(post.from, post.number);
  }
  return null;
}

/** Total order: every member's delivery sequence is a prefix of the longest one. */
export function inOneOrder(world: World): string | null {
  const [longest, ...others] = members(world).toSorted(([, a], [, b]) => b.shown.length - a.shown.length);
  if (longest === undefined) return null;
  for (const [at, { shown }] of others) {
    const place = shown.findIndex((post, index) => {
      const theirs = longest[1].shown[index];
      return theirs === undefined || !isSame(post, theirs);
    });
    const [post, other] = [shown[place], longest[1].shown[place]];
    if (post !== undefined && other !== undefined) {
      return `at position ${place + 1}, ${at} delivers ${nameOf(post)}, but ${longest[0]} delivers ${nameOf(other)}`;
    }
  }
  return null;
}
