/**
 * "Chain Replication for Supporting High Throughput and Availability" (van Renesse and Schneider, 2004). Updates enter
 * at the head and pass down the chain. The tail replies to updates and queries, and acknowledgements flow back up.
 * Each server's history is a prefix of its predecessor's, so the master can remove any failed server:
 *   - The head: its successor takes over. Updates that only the head had are lost, and their clients retry.
 *   - The tail: its predecessor takes over, which completes the updates that it had passed on.
 *   - A middle server: its predecessor sends the unacknowledged updates (the paper's Sent list) to the new successor.
 * A recovered server joins at the tail, and serves only once it has copied the history of its predecessor.
 */

import type { Address } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { Process } from '../../kernel/process.ts';
import { EMPTY_STATE, execute, type KeyValueState, type Reply, type Request } from '../key-value.ts';
import type { Configuration, Message, Propagate, Transfer, Update } from './messages.ts';

type Stored =
  | { readonly type: 'update'; readonly update: Update }
  | { readonly type: 'reset' }
  | { readonly type: 'joined'; readonly since: number };

/** A server's place in the chain. The head has no predecessor, and the tail has no successor. */
export interface Position {
  readonly epoch: number;
  readonly since: number;
  readonly predecessor: Address | null;
  readonly successor: Address | null;
}

export class Replica extends Process<Message, never, Stored> {
  // Persistent state.
  history: Update[] = [];
  state: KeyValueState = EMPTY_STATE;
  /** The epoch of the join for which this server copied its history, or 0 for an initial member. */
  since = 0;

  // Volatile state.
  /** Null outside the chain, and after a restart until the next probe: the master may have removed this server. */
  position: Position | null = null;
  /** Number of updates that the tail is known to have. The rest of the history is the Sent list. */
  acknowledged = 0;

  override onRecord(record: Stored): void {
    if (record.type === 'update') {
      this.apply(record.update);
    } else if (record.type === 'joined') {
      this.since = record.since;
    } else {
      this.history = [];
      this.state = EMPTY_STATE;
    }
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'probe') this.onProbe(from, message.configuration);
    else if (message.type === 'transfer') this.onTransfer(message);
    const position = this.activePosition();
    if (position === null) return;
    if (message.type === 'request') this.onRequest(position, from, message);
    else if (message.type === 'propagate') this.onPropagate(position, message);
    else if (message.type === 'ack') this.acknowledge(position, message.length);
    else if (message.type === 'probe') this.retransmit(position);
    else if (message.type === 'getHistory' && message.epoch === position.epoch) {
      // In this epoch this server is no longer the tail, so the copy has every update that has completed.
      this.send(from, { type: 'transfer', since: message.since, history: [...this.history] });
    }
  }

  /** Returns the server's position, or null if it is outside the chain or still waits for its history. */
  activePosition(): Position | null {
    return this.position?.since === this.since ? this.position : null;
  }

  // Queries and updates (section 3).

  private onRequest(position: Position, client: Address, request: Request): void {
    if (request.operation.type === 'get') {
      if (this.answersQueries(position)) this.send(client, execute(this.state, request)[1]);
    } else if (position.predecessor === null) {
      this.accept(position, [{ request, replyTo: client }]);
    }
  }

  protected answersQueries({ successor }: Position): boolean {
    return successor === null;
  }

  /** After a gap, waits for the predecessor to retransmit its Sent list. */
  private onPropagate(position: Position, { epoch, offset, updates }: Propagate): void {
    if (epoch !== position.epoch || offset > this.history.length) return;
    const unseen = updates.slice(this.history.length - offset);
    if (unseen.length > 0) this.accept(position, unseen);
  }

  private accept(position: Position, updates: readonly Update[]): void {
    const { epoch, successor } = position;
    const offset = this.history.length;
    for (const update of updates) {
      this.persist({ type: 'update', update });
      const reply = this.apply(update);
      if (successor === null) this.send(update.replyTo, reply);
    }
    if (successor === null) this.acknowledge(position, this.history.length);
    else this.send(successor, { type: 'propagate', epoch, offset, updates });
  }

  private apply(update: Update): Reply {
    const [state, reply] = execute(this.state, update.request);
    this.state = state;
    this.history.push(update);
    return reply;
  }

  private acknowledge({ predecessor }: Position, length: number): void {
    this.acknowledged = Math.max(this.acknowledged, length);
    if (predecessor !== null && length > 0) this.send(predecessor, { type: 'ack', length });
  }

  // Server failures (section 3.2).

  private onProbe(master: Address, { epoch, chain }: Configuration): void {
    const index = chain.findIndex(({ at }) => at === this.self);
    const since = chain[index]?.since;
    const predecessor = chain[index - 1]?.at ?? null;
    const successor = chain[index + 1]?.at ?? null;
    this.position = since === undefined ? null : { epoch, since, predecessor, successor };
    this.send(master, { type: 'alive', since: this.since });
    if (this.position !== null && this.position.since > this.since) this.join(this.position);
  }

  /** Repairs what a failure has interrupted. Repeating this in every round makes the order of the probes irrelevant. */
  private retransmit(position: Position): void {
    const { epoch, successor } = position;
    const sent = this.history.slice(this.acknowledged);
    if (successor === null) this.acknowledge(position, this.history.length);
    else if (sent.length > 0)
      this.send(successor, { type: 'propagate', epoch, offset: this.acknowledged, updates: sent });
  }

  /** Discards the old history, which may have updates that were lost with a failed head, and requests a copy. */
  private join({ epoch, since, predecessor }: Position): void {
    assert(predecessor !== null, 'the master keeps a server with the history ahead of every joining server');
    this.store({ type: 'reset' });
    this.send(predecessor, { type: 'getHistory', epoch, since });
  }

  private onTransfer({ since, history }: Transfer): void {
    if (since !== this.position?.since) return;
    for (const update of history.slice(this.history.length)) this.store({ type: 'update', update });
    this.store({ type: 'joined', since });
  }

  private store(record: Stored): void {
    this.persist(record);
    this.onRecord(record);
  }
}
