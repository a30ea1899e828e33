import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { Member, PeerNetwork } from '../etcd/cluster.ts';
import { dial, Proxies, portsOf } from '../etcd/proxies.ts';
import { Link } from './link.ts';

/** TCP proxies that put each of three members into a region of its own, with a delayed and limited link to each other. */
export class WideAreaNetwork implements PeerNetwork {
  readonly #roundTripsMs: readonly number[];
  readonly #megabitsPerSecond: number;
  readonly #proxies = new Proxies();
  /** By the peer addresses of the source and the destination. */
  readonly #links = new Map<string, Link>();
  #members: readonly Member[] = [];

  /** @param roundTripsMs - between the members a and b, a and c, and b and c */
  constructor(roundTripsMs: readonly number[], megabitsPerSecond: number) {
    this.#roundTripsMs = roundTripsMs;
    this.#megabitsPerSecond = megabitsPerSecond;
  }

  /** Bytes that members and clients have sent between regions. */
  get sentBytes(): number {
    return this.#links.values().reduce((sum, link) => sum + link.sentBytes, 0);
  }

  relay(to: string): Promise<string> {
    return this.#proxies.listen((near) => {
      const source = this.#members.find(({ pid, isRunning }) => isRunning && portsOf(pid).has(near.remotePort ?? 0));
      const destination = this.#members.find(({ peer }) => peer === to);
      if (source === undefined || destination === undefined) near.destroy();
      else void this.#join(near, to, source, destination);
    });
  }

  onSpawned(members: readonly Member[]): void {
    this.#members = members;
  }

  /** Returns all members' addresses for a client in the region of `local`, whose own address comes first. */
  async addressesFrom(local: Member): Promise<string[]> {
    const distant = this.#members
      .filter((member) => member !== local)
      .map((member) => this.#proxies.listen((near) => void this.#join(near, member.address, local, member)));
    return [local.address, ...(await Promise.all(distant))];
  }

  [Symbol.dispose](): void {
    this.#proxies.close();
  }

  async #join(near: Socket, to: string, source: Member, destination: Member): Promise<void> {
    near.on('error', () => near.destroy());
    await delay(this.#roundTripMs(source, destination)); // TCP's handshake
    const far = dial(to).on('error', () => far.destroy());
    await Promise.all([
      this.#link(source, destination).carry(near, far),
      this.#link(destination, source).carry(far, near),
    ]);
  }

  #link(source: Member, destination: Member): Link {
    const key = `${source.peer} ${destination.peer}`;
    const link = this.#links.get(key) ?? new Link(this.#roundTripMs(source, destination) / 2, this.#megabitsPerSecond);
    this.#links.set(key, link);
    return link;
  }

  #roundTripMs(source: Member, destination: Member): number {
    if (source === destination) return 0;
    // The indexes of the three pairs add up to 1, 2 and 3.
    const roundTripMs = this.#roundTripsMs[this.#members.indexOf(source) + this.#members.indexOf(destination) - 1];
    assert(roundTripMs !== undefined, 'each pair of members must have a round trip');
    return roundTripMs;
  }
}
