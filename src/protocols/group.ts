import { type Address, type Message, Process, type Timer, type World } from '../kernel/index.ts';

/** A post is a message to a group: it names its author, and its number among that author's posts. */
export interface Post {
  readonly from: Address;
  readonly number: number;
}

const WRITE_EVERY_MS = 10;

/** Writes some posts to its group, by whatever kind of multicast, and shows those that it gets. */
export abstract class Member<M extends Message, T extends Timer = never> extends Process<M, T | 'write'> {
  /** @internal */
  shown: Post[] = [];
  /** @internal */
  written = 0;
  /** @internal */
  readonly others: readonly Address[];
  /** @internal */
  readonly posts: number;

  constructor(others: readonly Address[], posts: number) {
    super();
    this.others = others;
    this.posts = posts;
  }

  override onStart(): void {
    if (this.posts > 0) this.setTimer('write', 1, WRITE_EVERY_MS);
  }

  override onTimer(_timer: T | 'write'): void {
    this.written += 1;
    this.multicast({ from: this.self, number: this.written });
    if (this.written < this.posts) this.setTimer('write', 1, WRITE_EVERY_MS);
  }

  protected sendAll(message: M): void {
    for (const each of this.others) this.send(each, message);
  }

  protected abstract multicast(post: Post): void;
}

type AnyMember = Member<Message, Timer>;

const nameOf = ({ from, number }: Post): string => `${from}'s ${number}`;
const isSame = (a: Post, b: Post): boolean => a.from === b.from && a.number === b.number;
const members = (world: World): (readonly [Address, AnyMember])[] => world.all<AnyMember>(Member);

/** Everybody is shown each post of everybody, once. */
export function allAreShown(world: World): boolean {
  const all = members(world).reduce((sum, [, { posts }]) => sum + posts, 0);
  return members(world).every(([, { shown }]) => shown.length === all);
}

/** Posts of one author are shown in the order in which they were written, without a gap. */
export function inOrderOfAuthors(world: World): string | null {
  for (const [at, { shown }] of members(world)) {
    const last = new Map<Address, number>();
    for (const post of shown) {
      if (post.number !== (last.get(post.from) ?? 0) + 1) return `${at} is shown ${nameOf(post)} too early or again`;
      last.set(post.from, post.number);
    }
  }
  return null;
}

/** Whoever is shown a post has been shown all that its author had been. */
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
        ([author, count]) => count > (counts.get(author) ?? 0),
      );
      if (missing === undefined) return null;
      return `${at} is shown ${nameOf(post)}, whose author knew ${nameOf({ from: missing[0], number: missing[1] })}`;
    });
    if (wrong !== null) return wrong;
  }
  return null;
}

/** Goes through posts with how many of each author came before, until something is wrong. */
function eachWithCounts(
  posts: readonly Post[],
  look: (post: Post, counts: ReadonlyMap<Address, number>) => string | null,
): string | null {
  const counts = new Map<Address, number>();
  for (const post of posts) {
    const wrong = look(post, counts);
    if (wrong !== null) return wrong;
    counts.set(post.from, post.number);
  }
  return null;
}

/** All are shown the same posts in the same order, some more of them than others. */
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
      return `as number ${place + 1}, ${at} is shown ${nameOf(post)}, and ${longest[0]} ${nameOf(other)}`;
    }
  }
  return null;
}
