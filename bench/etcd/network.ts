import type { Socket } from 'node:net';
import type { PeerNetwork } from './cluster.ts';
import { dial, Proxies, portsOf } from './proxies.ts';

/** A member's process id and peer address. */
interface Peer {
  readonly pid: number;
  readonly peer: string;
}

/** A TCP proxy between members, which can partition one member without closing its connections. */
export class Network implements PeerNetwork {
  readonly #proxies = new Proxies();
  readonly #connections = new Set<{ readonly to: string; readonly near: Socket; readonly far: Socket }>();
  #isolated: Peer | null = null;

  relay(to: string): Promise<string> {
    return this.#proxies.listen((near) => this.#join(near, to));
  }

  /** Holds back all that goes to a member or comes from it, until the returned function is called. */
  isolate(member: Peer): () => void {
    this.#isolated = member;
    this.#hold(member);
    return () => {
      this.#isolated = null;
      for (const { near, far } of this.#connections) for (const socket of [near, far]) socket.resume();
    };
  }

  [Symbol.dispose](): void {
    this.#proxies.close();
  }

  #join(near: Socket, to: string): void {
    const far = dial(to);
    const connection = { to, near, far };
    const close = (): void => {
      this.#connections.delete(connection);
      near.destroy();
      far.destroy();
    };
    this.#connections.add(connection);
    near.on('data', (chunk) => far.write(chunk));
    far.on('data', (chunk) => near.write(chunk));
    for (const socket of [near, far]) socket.on('error', close).on('close', close);
    if (this.#isolated !== null) this.#hold(this.#isolated);
  }

  #hold({ pid, peer }: Peer): void {
    const ports = portsOf(pid);
    for (const { to, near, far } of this.#connections)
      if (to === peer || ports.has(near.remotePort ?? 0)) for (const socket of [near, far]) socket.pause();
  }
}
