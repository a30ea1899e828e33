import { type Address, Process } from '../../kernel/index.ts';

/** A ring has so many places for nodes. */
export const RING = 64;

/** Tells whether a place lies on the way from one to another, the last included. */
export function isBetween(place: number, from: number, to: number): boolean {
  return from < to ? from < place && place <= to : place > from || place <= to;
}

export interface Peer {
  readonly at: Address;
  readonly place: number;
}

/** A lookup is for one of these. */
type Purpose = 'join' | 'finger' | 'key';

interface Lookup {
  readonly place: number;
  readonly purpose: Purpose;
  readonly asker: Address;
}

type Message =
  | ({ readonly type: 'find' } & Lookup)
  | ({ readonly type: 'found'; readonly owner: Peer } & Lookup)
  | { readonly type: 'who is before you?'; readonly asker: Peer }
  | { readonly type: 'before me'; readonly peer: Peer };

const ROUND_MS = 100;

/**
 * "Chord: A Scalable Peer-to-peer Lookup Service for Internet Applications" (Stoica and others, 2001): a key belongs to the first
 * node behind it on a ring. Each node knows the next one, and further ones at twice the distance each, so that a lookup
 * halves its way with every hop.
 */
export class Node extends Process<Message, 'round'> {
  /** Is null until it has joined. @internal */
  next: Peer | null;
  /** @internal */
  before: Peer | null = null;
  /** Lists the owners of the places 1, 2, 4, … behind its own. @internal */
  fingers: Map<number, Peer> = new Map();
  /** Lists the owners of the keys that it looks up. @internal */
  owners: Map<number, Address> = new Map();
  /** @internal */
  rounds = 0;
  /** @internal */
  readonly own: Peer;
  /** @internal */
  readonly known: Address;
  /** @internal */
  readonly keys: readonly number[];
  /** @internal */
  readonly fingersMax: number;

  /**
   * @param known  it joins through this node; the first one through itself
   * @param fingersMax  without any, a lookup goes from each node to the next
   */
  constructor(own: Peer, known: Address, keys: readonly number[], fingersMax: number) {
    super();
    this.own = own;
    this.next = known === own.at ? own : null;
    this.known = known;
    this.keys = keys;
    this.fingersMax = fingersMax;
  }

  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    if (this.next === null) this.find(this.own.place, 'join');
    else {
      this.stabilise(this.next);
      if (this.fingersMax > 0) {
        this.find((this.own.place + 2 ** this.rounds) % RING, 'finger');
        this.rounds = (this.rounds + 1) % this.fingersMax;
      }
      for (const key of this.keys) this.find(key, 'key');
    }
    this.setTimer('round', ROUND_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'find') this.onFind(message);
    if (message.type === 'found') this.onFound(message);
    if (message.type === 'who is before you?') {
      this.send(from, { type: 'before me', peer: this.before ?? this.own });
      this.meet(message.asker);
    }
    if (message.type === 'before me') this.follow(message.peer);
  }

  /** Asks the next node who is before it: one that has joined between them is the next from then on. */
  protected stabilise(next: Peer): void {
    this.send(next.at, { type: 'who is before you?', asker: this.own });
  }

  private find(place: number, purpose: Purpose): void {
    const lookup = { type: 'find', place, purpose, asker: this.own.at } as const;
    if (this.next === null) this.send(this.known, lookup);
    else this.onFind(lookup);
  }

  private onFind({ place, purpose, asker }: Lookup): void {
    if (this.next === null) return;
    const lookup = { place, purpose, asker };
    if (isBetween(place, this.own.place, this.next.place))
      this.send(asker, { type: 'found', owner: this.next, ...lookup });
    else this.send(this.closestBefore(place, this.next).at, { type: 'find', ...lookup });
  }

  private onFound({ place, purpose, owner }: Lookup & { readonly owner: Peer }): void {
    if (purpose === 'join') this.next ??= owner;
    else if (purpose === 'finger') this.fingers.set((place - this.own.place + RING) % RING, owner);
    else this.owners.set(place, owner.at);
  }

  private follow(peer: Peer): void {
    if (this.next === null || peer.place === this.next.place) return;
    if (isBetween(peer.place, this.own.place, this.next.place)) this.next = peer;
  }

  private meet(peer: Peer): void {
    if (peer.place === this.own.place) return;
    if (this.before === null || isBetween(peer.place, this.before.place, this.own.place)) this.before = peer;
  }

  private closestBefore(place: number, next: Peer): Peer {
    const distance = (peer: Peer): number => (place - peer.place + RING) % RING;
    const isOnTheWay = (peer: Peer): boolean => peer.place !== place && isBetween(peer.place, this.own.place, place);
    const candidates = [...this.fingers.values()].filter(isOnTheWay);
    return candidates.sort((a, b) => distance(a) - distance(b))[0] ?? next;
  }
}
