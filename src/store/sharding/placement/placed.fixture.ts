import assert from 'node:assert/strict';
import { type Address, address, equal, type NodeId, Process } from '../../../exports/kernel.ts';
import {
  type Limits,
  type Membership,
  type MembershipChange,
  membershipOf,
  type PaxosMessage,
} from '../../../exports/protocols.ts';
import type { SimulationOptions } from '../../../exports/sim.ts';
import { FORMAT } from '../../../kernel/version.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import type { GroupId } from '../../api/shard.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { put, range } from '../../machine/requests.ts';
import { SimulatedCluster } from '../cluster.fixture.ts';
import { CoreReplica } from '../core/replica.ts';
import { replicaName } from '../map.ts';
import { shardableNode } from '../node.ts';
import { GroupReplica } from '../shard/replica.ts';
import type { AdminRequest, Overview } from './messages.ts';
import type { Settings } from './settings.ts';

const QUICK = { reportMs: 200, deadMs: 1_500 };
const OPERATOR = address('operator');

class Inbox extends Process<PaxosMessage> {
  readonly messages: PaxosMessage[] = [];

  override onMessage(_from: Address, message: PaxosMessage): void {
    this.messages.push(message);
  }
}

/**
 * Simulates a store with automatic placement. A node's failure domain is the first letter of its name, and requests go
 * to node `a`.
 */
export class PlacedCluster extends SimulatedCluster {
  readonly written: Map<string, string> = new Map();

  constructor(
    voters: readonly NodeId[],
    learners: readonly NodeId[] = [],
    options: Partial<SimulationOptions> = {},
    limits: Partial<Limits> = {},
  ) {
    const initial = { ...membershipOf(voters), learners, format: FORMAT };
    super({
      nodes: new Map(
        [...voters, ...learners].map((node) => [node, shardableNode({ initial, limits, domain: node[0] })]),
      ),
      ...options,
    });
    this.simulation.add(OPERATOR, () => new Inbox());
  }

  growBy(settings: Partial<Settings> = {}): this {
    assert.equal(this.wish({ type: 'grow', settings: { ...QUICK, ...settings } }), null);
    this.settle();
    return this;
  }

  wish(wish: AdminRequest): string | null {
    return this.reply(this.begin({ type: 'wish', wish }));
  }

  overview(): Overview {
    return this.reply(this.begin({ type: 'overview' }));
  }

  beginMove(group: GroupId, to: readonly NodeId[]): void {
    assert.equal(this.wish({ type: 'move', group, to }), null);
  }

  move(group: GroupId, to: readonly NodeId[]): void {
    this.beginMove(group, to);
    this.until(() => this.isAt(group, to));
  }

  isAt(group: GroupId, nodes: readonly NodeId[]): boolean {
    const placement = this.map.groups.get(group);
    return placement?.move === null && equal(placement.replicas.toSorted(), nodes.toSorted());
  }

  held(node: NodeId): number {
    return [...this.map.groups.values()].filter(({ replicas }) => replicas.includes(node)).length;
  }

  replica(node: NodeId, group: GroupId): GroupReplica | undefined {
    const replica = this.simulation.process(address(node, replicaName(group)));
    return replica instanceof GroupReplica ? replica : undefined;
  }

  get members(): Membership {
    const core = this.simulation.process(address('a', REPLICA));
    assert(core instanceof CoreReplica);
    return core.learner.membership;
  }

  join(node: NodeId, replaces: NodeId | null = null): void {
    assert.equal(this.changeMembers({ type: 'join', node, to: { peer: null, client: '' }, replaces }), null);
    this.simulation.add(node, shardableNode({ initial: null, domain: node[0] }));
  }

  /** Requests a membership change, retrying as a member does. Returns the error message, or null. */
  changeMembers(change: MembershipChange): string | null {
    const inbox = this.simulation.process(OPERATOR);
    assert(inbox instanceof Inbox);
    for (let attempt = 0; attempt < 100; attempt += 1) {
      this.simulation.deliver('a', REPLICA, {
        type: 'changeMembership',
        client: OPERATOR,
        id: 1,
        change,
      } as PaxosMessage);
      this.wait(300);
      const answer = inbox.messages.shift();
      if (answer?.type === 'membershipChanged' && !answer.refused?.includes('ask again')) return answer.refused;
    }
    assert.fail('the change is neither made nor refused');
  }

  cut(some: readonly NodeId[], others: readonly NodeId[]): object {
    const pairs = some.flatMap((one) => others.map((other) => [one, other] as const));
    return this.simulation.partition([...pairs, ...pairs.map(([one, other]) => [other, one] as const)]);
  }

  assertNever(happens: () => boolean, ms: number): void {
    assert.notEqual(this.simulation.run({ until: happens, untilMs: this.simulation.nowMs + ms }), 'condition');
  }

  put(key: string, value: string = `${this.simulation.nowMs}`): void {
    assert.equal(this.call(put(fromByteString(key), fromByteString(value))).type, 'put');
    this.written.set(key, value);
  }

  read(from: string, to: string): Map<string, string> {
    const response = this.call(range(fromByteString(from), { end: fromByteString(to) }));
    assert(response.type === 'range');
    return new Map(response.kvs.map(({ key, value }) => [toByteString(key), toByteString(value)]));
  }

  assertWhole(): void {
    assert.deepEqual(this.read('\0', '\0'), this.written);
  }
}
