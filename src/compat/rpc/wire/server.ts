import { type Address, address, nodeOf, processOf } from '../../../kernel/address.ts';
import type * as protocol from '../../../protocols/request-reply/protocol.ts';
import { CountingServer } from '../../../rpc/server.ts';
import type { AlternateMessage } from '../../../rpc/transport.ts';
import type * as legacy from '../../protocols/request-reply/index.ts';
import type { ToClient, ToServer } from './codec.ts';
import { Stamps } from './stamps.ts';

/**
 * Suffix (the process part of an `Address`) added to the address of a version 0.1 client, so that replies to that
 * client are encoded in the 0.1 format.
 */
const LEGACY = '0.1';

export function isLegacy(from: string): boolean {
  return processOf(from as Address) === LEGACY;
}

type Refusal = Exclude<legacy.RefusalReason, 'overloaded' | 'otherRule'>;

/**
 * A server that also serves version 0.1 clients, by translating their messages. Old and current clients share the
 * server's incarnation number and reply cache, so `RequestServer` deduplicates the calls of both in the same way.
 *
 * A 0.1 request must echo a stamp: a signed timestamp that the server sent to that address earlier, which proves that
 * the source address is not forged. Without a valid stamp, the request is neither executed nor answered from the cache.
 * It gets a refusal of about its own size that carries a new stamp, and the client resends it at once.
 */
export class CompatibleServer extends CountingServer {
  readonly refusals: Partial<Record<legacy.Counted, number>> = {};
  readonly #stamps = new Stamps();
  #startedMs = 0;

  override onStart(): void {
    this.#startedMs = this.now();
  }

  override onMessage(from: Address, message: protocol.ServerMessage | AlternateMessage): void {
    if (message.type === 'alternate') this.#onLegacyMessage(address(nodeOf(from), LEGACY), message.message as ToServer);
    else super.onMessage(from, message);
  }

  #onLegacyMessage(from: Address, message: ToServer): void {
    switch (message.type) {
      case 'request':
        return this.#onLegacyRequest(from, message);
      case 'acknowledge':
        return this.cache.acknowledge(message, message.acknowledged, this.now());
      case 'abandon':
      case 'exterminate':
        return super.onMessage(from, message);
      default:
        return message satisfies never;
    }
  }

  #onLegacyRequest(from: Address, request: legacy.Request): void {
    const { id, afterCrash, filtered, session, acknowledged, method, body, metadata, patienceMs } = request;
    // Refuse a client that retries a call for longer (`spanMs`) than this server allows for. Version 0.1 clients round
    // that duration up to whole milliseconds, so round ours too.
    if (request.spanMs > Math.ceil(this.spanMs)) return this.#refuse(from, id, 'longerSpan');
    if (afterCrash === 'incarnations') {
      if (request.server !== this.life) return this.#refuse(from, id, 'staleServer');
    } else if (filtered && this.#mayRepeatEarlierLife()) return this.#refuse(from, id, 'late');
    const atMs = this.#stamps.verify(request.stampMs, peerOf(from), this.now());
    const translated: protocol.Request = {
      ...{ type: 'request', id, server: this.life, session, acknowledged, method, body, metadata, patienceMs },
      semantics: filtered ? 'atMostOnce' : session === 0 ? 'atLeastOnce' : 'exactlyOnce',
      spanMs: Math.min(request.spanMs, this.spanMs),
      stamp: atMs === null ? null : { atMs, heldMs: request.sinceStampMs },
    };
    if (!this.isTimely(translated)) return this.#refuse(from, id, 'late');
    if (!Object.hasOwn(this.options.methods, method)) return this.#refuse(from, id, 'noSuchMethod');
    // The call is a retry and is still executing. Reply `underWay`, so that a client with several servers knows that
    // this one is alive.
    if (this.cache.find(id)?.result === null) this.#refuse(from, id, 'underWay');
    super.onMessage(from, translated);
  }

  /**
   * Whether this server restarted so recently that a request could be a retry of a call executed before the restart. A
   * 0.1 client that does not use incarnation numbers keeps retrying across a restart, so the server refuses its
   * deduplicated calls until no such retry can arrive. Version 0.1 called this `afterCrash: 'silence'`.
   */
  #mayRepeatEarlierLife(): boolean {
    return this.life > 1 && this.now() <= this.#startedMs + this.cache.lifetimeMs;
  }

  #refuse(to: Address, id: protocol.CallId, reason: Refusal): void {
    this.refusals[reason] = (this.refusals[reason] ?? 0) + 1;
    const final = reason === 'longerSpan' || reason === 'noSuchMethod';
    this.#respond(to, { type: 'refused', ...this.#headFor(to, id), reason, retryAfterMs: 0, final });
  }

  protected override send(...[to, message, departure]: Parameters<protocol.RequestServer['send']>): void {
    if (!isLegacy(to)) return super.send(to, message, departure);
    if (message.type !== 'reply')
      throw new Error(
        `cannot send a '${message.type}' message to a version 0.1 client: only replies can be translated`,
      );
    const { id, result, final } = message;
    const head = this.#headFor(to, id);
    if (result.type === 'overloaded') {
      const { retryAfterMs } = result;
      return this.#respond(to, { type: 'refused', ...head, reason: 'overloaded', retryAfterMs, final });
    }
    // `final` tells the client that no other copy of the request can be executed. That holds for `unavailable` only if
    // the reply cache has the call and so gives every retry the same reply. It does not do so for calls in a session.
    const isOfOneCopy = result.type === 'unavailable' && this.cache.find(id) === undefined;
    this.#respond(to, { type: 'reply', ...head, result, final: final && !isOfOneCopy });
  }

  #headFor(to: Address, id: protocol.CallId): Pick<ToClient, 'id' | 'server' | 'stampMs'> {
    return { id, server: this.life, stampMs: this.#stamps.issue(peerOf(to), this.now()) };
  }

  #respond(to: Address, message: ToClient): void {
    const wrapped: AlternateMessage = { type: 'alternate', message };
    super.send(to, wrapped as unknown as protocol.ServerMessage);
  }
}

/**
 * Returns the client identity that a stamp (an address-validation cookie) is signed for. Over UDP it is the source
 * address. All TCP clients share one identity, because TCP's handshake already validates the address and a client's
 * port changes when it reconnects.
 */
function peerOf(from: Address): string {
  return from.startsWith('tcp:') ? 'tcp' : from;
}
