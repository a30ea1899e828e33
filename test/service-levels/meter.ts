/** Measures a run from outside: its cost, and which safeguards fire. */
import { type Address, type NodeId, nodeOf } from '../../src/kernel/address.ts';
import { decode } from '../../src/kernel/data/decode.ts';
import type { SentMessage } from '../../src/kernel/node.ts';
import type { AnyProcess, Effect } from '../../src/kernel/process.ts';
import { bytesOf } from '../../src/runtimes/sim/endpoint.ts';
import type { RunObserver } from '../../src/runtimes/sim/options.ts';
import { commandsIn } from '../../src/store/sharding/by-hand.fixture.ts';
import { CoreReplica } from '../../src/store/sharding/core/replica.ts';
import { groupQueryV6 } from '../../src/store/sharding/formats/requests.ts';
import { decodeEnvelope } from '../../src/store/sharding/messages.ts';
import { Router, type RouterMessage } from '../../src/store/sharding/router/router.ts';
import { GroupReplica } from '../../src/store/sharding/shard/replica.ts';

/** For each safeguard, a predicate that detects from a process's step that it has fired. */
const SAFEGUARDS = {
  'transaction recovery': (process, effects) =>
    process instanceof Router &&
    effects.some(
      (effect) => effect.type === 'send' && commandsIn(effect.message).some(({ type }) => type === 'inquire'),
    ),
  throttling: (process) => process instanceof GroupReplica && process.throttle.waiting.size > 0,
  quarantine: (process) =>
    (process instanceof GroupReplica || process instanceof CoreReplica) && process.quarantine.isActive,
} satisfies Record<string, (process: AnyProcess | undefined, effects: readonly Effect[]) => boolean>;
const DETECTORS = Object.entries(SAFEGUARDS);

const WORK_MESSAGES = new Set(['request', 'reply', 'consult', 'readReply', 'accept', 'accepted']);

function isShardQuery(message: RouterMessage): boolean {
  const query = message.type === 'consult' ? decodeEnvelope(groupQueryV6, message.question) : null;
  return query !== null && 'epoch' in query;
}

export type Safeguard = keyof typeof SAFEGUARDS;

export interface Cost {
  /** Requests that clients send, including retries, but not the echoes on a new connection. */
  requests: number;
  /** Log entries that replicas write to their disks. */
  writes: number;
  /** Commands that routers send to the groups of a sharded store. */
  commands: number;
  /** Queries that routers send to shards, including the polls of watches. */
  queries: number;
  /**
   * Messages between members that carry a request, a log entry, or a reply. Heartbeats are excluded, because they
   * depend on time and not on load.
   */
  peerMessages: number;
  /** Bytes on all links. */
  bytes: number;
}

export class Meter implements RunObserver {
  /** The safeguards that have fired since this was last cleared. */
  readonly fired = new Set<string>();
  /** Number of elections won, in any group. */
  elections = 0;
  readonly #total: Cost = { requests: 0, writes: 0, commands: 0, queries: 0, peerMessages: 0, bytes: 0 };
  readonly #members: readonly NodeId[];
  readonly #processAt: (at: Address) => AnyProcess | undefined;
  #isCounting = false;

  constructor(members: readonly NodeId[], processAt: (at: Address) => AnyProcess | undefined) {
    this.#members = members;
    this.#processAt = processAt;
  }

  /** Returns the cost of everything that happens until `work` ends. */
  async count(work: () => Promise<unknown>): Promise<Cost> {
    Object.assign(this.#total, { requests: 0, writes: 0, commands: 0, queries: 0, peerMessages: 0, bytes: 0 });
    this.#isCounting = true;
    await work();
    this.#isCounting = false;
    return { ...this.#total };
  }

  onStep(at: Address, effects: readonly Effect[]): void {
    const process = this.#processAt(at);
    for (const [name, hasFired] of DETECTORS) if (hasFired(process, effects)) this.fired.add(name);
    for (const effect of effects) {
      if (effect.type === 'persist' && effect.record.type === 'accepted') this.#total.writes += 1;
      if (effect.type === 'send' && process instanceof Router) {
        this.#total.commands += commandsIn(effect.message).length;
        this.#total.queries += Number(isShardQuery(effect.message));
      }
      if (effect.type === 'output' && effect.output.type === 'leading') this.elections += 1;
    }
  }

  onSend(sent: SentMessage): void {
    if (!this.#isCounting) return;
    this.#total.bytes += bytesOf(sent);
    if (nodeOf(sent.from) !== nodeOf(sent.to) && WORK_MESSAGES.has(sent.message.type)) this.#total.peerMessages += 1;
    if (this.#members.includes(nodeOf(sent.from)) || sent.message.type !== 'data') return;
    const frame = decode(sent.message.bytes); // a list of native messages, or a gRPC frame
    if (Array.isArray(frame)) this.#total.requests += frame.filter(([type]) => type !== 'echo').length;
    else this.#total.requests += Number(frame.type === 'call');
  }
}
