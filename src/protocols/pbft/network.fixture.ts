import assert from 'node:assert/strict';
import { type Address, address, step } from '../../exports/kernel.ts';
import { requestsToCarryOver } from './certificates.ts';
import { type Message, type NewView, type PreparedCertificate, type Request, sign } from './messages.ts';
import { type Options, Replica } from './pbft.ts';
import { prePrepare, primaryOf, viewChange } from './script.ts';

export { certificate, prePrepare, viewChange, vote } from './script.ts';

export interface Sent {
  readonly from: string;
  readonly to: Address;
  readonly message: Message;
}

/** Correct replicas, and the messages in flight between them. */
export class Network {
  readonly replicas: Map<string, Replica>;
  readonly inFlight: Sent[] = [];
  /** Number of times that each replica has started its view-change timer. */
  readonly timerStarts = new Map<string, number>();
  readonly #disks = new Map<string, readonly unknown[]>();

  constructor(names = 'abcd', options: Options = {}) {
    const addresses = [...names].map((name) => address(name));
    this.replicas = new Map([...names].map((name) => [name, new Replica(addresses, options)]));
  }

  replica(name: string): Replica {
    return this.replicas.get(name) ?? assert.fail(`there is no replica ${name}`);
  }

  /** Returns the messages that the replica sends in response. */
  receive(to: string, from: string, message: Message): Message[] {
    return this.#step(to, { type: 'message', from: address(from), message: structuredClone(message) });
  }

  fire(name: string, timer: 'again' | 'impatient'): Message[] {
    return this.#step(name, { type: 'timer', timer });
  }

  deliver(isWanted: (sent: Sent) => boolean): void {
    for (let at = this.inFlight.findIndex(isWanted); at >= 0; at = this.inFlight.findIndex(isWanted)) {
      for (const { from, to, message } of this.inFlight.splice(at, 1)) this.receive(to, from, message);
    }
  }

  restart(name: string): void {
    this.replicas.set(name, new Replica(this.replica(name).replicas));
    for (const record of this.#disks.get(name) ?? []) this.#step(name, { type: 'recover', record });
    this.#step(name, { type: 'start' });
  }

  /** Lists the distinct requests that were executed at sequence number 1. */
  executedFirst(): string[] {
    return [...new Set([...this.replicas.values()].flatMap(({ executed }) => executed.slice(0, 1)))];
  }

  #step(name: string, event: Parameters<typeof step>[1]): Message[] {
    const effects = step(this.replica(name), event, { self: address(name), now: 0, choose: () => 0 });
    for (const effect of effects) {
      if (effect.type === 'persist') this.#disks.set(name, [...(this.#disks.get(name) ?? []), effect.record]);
      if (effect.type === 'setTimer' && effect.timer === 'impatient')
        this.timerStarts.set(name, (this.timerStarts.get(name) ?? 0) + 1);
      if (effect.type === 'checkpoint') this.#disks.set(name, effect.records);
    }
    const sent = effects.flatMap((effect) =>
      effect.type === 'send' ? [{ from: name, to: effect.to, message: effect.message as Message }] : [],
    );
    this.inFlight.push(...sent.filter(({ to }) => this.replicas.has(to)));
    return sent.map(({ message }) => message);
  }
}

export const X: Request = { client: address('ann'), number: 1, text: 'x' };
export const Y: Request = { client: address('bob'), number: 1, text: 'y' };

export function newView(
  view: number,
  certificates: readonly PreparedCertificate[] = [],
  changed: Partial<NewView> = {},
): NewView {
  const viewChanges = changed.viewChanges ?? [...'abc'].map((from) => viewChange(view, from, certificates));
  const prePrepares = requestsToCarryOver(viewChanges).map(({ sequence, request }) =>
    prePrepare(view, sequence, request),
  );
  return sign(address(primaryOf(view)), { type: 'new-view', view, viewChanges, prePrepares, ...changed });
}
