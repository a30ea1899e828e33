import { address, type NodeId } from '../../kernel/address.ts';
import { nextHop, type Probe, type Route, Routes } from '../../kernel/routes.ts';
import { toUs } from './delay.ts';
import { bytesOf, type NetworkMessage } from './endpoint.ts';
import type { Engine } from './engine.ts';
import type { Machine } from './machine.ts';

/** A message counts as large if it occupies its link for this long. */
const LARGE_TRANSMISSION_MS = 20;
/** Interval at which a receiver notices that more of a large message has arrived. */
const PART_INTERVAL_MS = 250;
/** A message that fits into one read from a socket is noticed only when it is complete. */
const READ_BYTES = 65_536;

/**
 * Runs a node's `Routes` on the simulated network, from a boot to the next crash. Each hop of a probe or a relayed
 * message suffers the faults of its link, and waits while the node that it reaches is paused. A trace shows a relayed
 * message as one slow message, and leaves out the probes.
 */
export class Relay {
  readonly routes: Routes;
  readonly #machine: Machine;
  readonly #engine: Engine;

  constructor(machine: Machine, engine: Engine) {
    this.#machine = machine;
    this.#engine = engine;
    const { id } = machine;
    const tick = (): void => {
      if (machine.relay === this) machine.whenRunning(() => this.routes.onTick());
    };
    this.routes = new Routes(id, {
      relays: () => [...engine.relaying.keys()].filter((node) => node !== id),
      sendProbe: (next, probe) => this.#sendProbe(next, probe),
      scheduleTick: (delayMs) => engine.at(engine.nowUs + toUs(delayMs), tick),
      onRoute: (peer, route) =>
        engine.note(() => `${id} sends to ${peer} ${route === null ? 'directly' : `along ${route.join(' -> ')}`}`),
    });
  }

  send(message: NetworkMessage): void {
    const { node } = message.endpoint;
    const route = this.#engine.relaying.has(node) ? this.routes.select(node) : null;
    if (route === null) return this.#sendDirectly(message);
    this.#engine.relayStatistics.relayed += 1;
    this.#forward(route, message);
  }

  /** A real node sees the bytes of a large message arrive. Here, an empty message behind it stands in for the last ones. */
  #sendDirectly(message: NetworkMessage): void {
    const [from, to] = [this.#machine.id, message.endpoint.node];
    const link = this.#engine.network.link(from, to);
    const startUs = Math.max(link.busyUntil, this.#engine.nowUs);
    this.#engine.deliverRemotely(from, message);
    if (link.busyUntil - startUs < toUs(LARGE_TRANSMISSION_MS) || !this.#engine.relaying.has(to)) return;
    if (bytesOf(message) > READ_BYTES) this.#reportParts(to, startUs);
    this.#hop(
      to,
      { ...message, message: { type: 'arrived' }, copy: null },
      (relay) => relay.routes.onLinkBusy(from),
      () => undefined,
    );
  }

  /** Shows the receiver that the link is busy, from `startUs` until its last queued message has been transmitted. */
  #reportParts(to: NodeId, startUs: number): void {
    const [from, engine] = [this.#machine.id, this.#engine];
    const link = engine.network.link(from, to);
    const { breaks, busyUntil } = link;
    const report = (): void => {
      if (link.breaks !== breaks || link.cuts.size > 0 || engine.network.isIsolated(from, to)) return;
      engine.relaying.get(to)?.relay?.routes.onLinkBusy(from);
    };
    const intervalUs = toUs(PART_INTERVAL_MS);
    for (let atUs = startUs + intervalUs; atUs < busyUntil; atUs += intervalUs) engine.at(atUs, report);
  }

  #forward(route: Route, message: NetworkMessage): void {
    const next = nextHop(route, this.#machine.id);
    if (next === null) {
      this.routes.onRelayed(route);
      return this.#engine.receive(message);
    }
    this.#hop(
      next,
      message,
      (relay, arrived) => relay.#forward(route, arrived),
      (reason) => this.#engine.lose(message, reason),
    );
  }

  #sendProbe(next: NodeId, probe: Probe): void {
    const to = address(next);
    const endpoint = this.#engine.endpoint(to);
    this.#engine.relayStatistics.probes += 1;
    this.#hop(
      next,
      { from: address(this.#machine.id), to, message: probe, endpoint, copy: null },
      (relay) => relay.routes.onProbe(probe),
      () => undefined,
    );
  }

  #hop(
    next: NodeId,
    message: NetworkMessage,
    onArrival: (relay: Relay, arrived: NetworkMessage) => void,
    onLoss: (reason: string) => void,
  ): void {
    const arrive = (arrived: NetworkMessage): void => {
      const machine = this.#engine.relaying.get(next);
      if (machine === undefined || machine.relay === null) return onLoss(`${next} is down`);
      const { relay } = machine;
      machine.whenRunning(
        () => onArrival(relay, arrived),
        () => onLoss(`${next} crashed before it looked at it`),
      );
    };
    this.#engine.transmitHop(this.#machine.id, next, message, arrive, onLoss);
  }
}
