/**
 * Applies the founding rule (../founding-rule.ts) to an initial member of `serve --cluster`, which cannot tell a new
 * cluster from the loss of its disk. A peer answers by accepting the member's handshake.
 *
 *   step   the member's replica
 *   wait   hears nothing from its peers, so it neither promises nor votes
 *   join   votes, but does not campaign, because a majority of empty logs would choose a second cluster id
 *   found  takes part in the first election
 *
 * The rule applies until the log has its first slot, which holds the cluster id. A promise does not end it, but a vote
 * for that slot does, because the slot may be chosen. Nothing is stored, so a restart asks all peers again.
 */
import type { NodeId } from '../../../../kernel/address.ts';
import type { Message } from '../../../../kernel/process.ts';
import { NO_SLOT, slotAfter } from '../../../../replication/log.ts';
import { type Endpoint, formatEndpoint } from '../../../../runtimes/host/net/endpoint.ts';
import type { Hello, PeerGate } from '../../../../runtimes/host/net/handshake.ts';
import { REPLICA } from '../../../machine/process-names.ts';
import { backgroundDelay } from '../../environment.ts';
import type { RunningMember } from '../../member/member.ts';
import { type ClusterAnswer, decideFounding, describeAwaited } from '../founding-rule.ts';
import { WaitReporter } from '../wait-reporter.ts';

const FIRST_SLOT = slotAfter(NO_SLOT);
const REPORT_INTERVAL_MS = 500;

export class EmptyLogGate implements PeerGate {
  readonly #member: RunningMember;
  readonly #peers: ReadonlyMap<NodeId, Endpoint>;
  readonly #answers: Map<NodeId, ClusterAnswer>;

  /** @param initialMembers  the members in `--cluster` */
  constructor(member: RunningMember, initialMembers: ReadonlyMap<NodeId, Endpoint>) {
    this.#member = member;
    this.#peers = new Map(initialMembers.entries().filter(([name]) => name !== member.name));
    this.#answers = new Map(this.#peers.keys().map((name) => [name, 'silent']));
  }

  /** The peers that must respond before this member may vote. */
  get awaited(): readonly NodeId[] {
    const step = this.#isLogEmpty ? decideFounding(this.#answers) : null;
    return step?.type === 'wait' ? step.awaited : [];
  }

  /**
   * Whether to record the peers' incarnations. False while waiting: two waiting members would otherwise reject each
   * other's original directory, if an operator restores it.
   */
  get remembersPeers(): boolean {
    return this.awaited.length === 0;
  }

  onAccepted({ from, clusterId }: Hello): void {
    if (this.#answers.get(from) !== 'hasId') this.#answers.set(from, clusterId === '' ? 'hasNone' : 'hasId');
  }

  delivers(from: NodeId, to: string, { type }: Message): boolean {
    if (!this.#isLogEmpty || to !== REPLICA) return true;
    // A peer may have learned the cluster id after its handshake. It then responds to each pre-vote with a `learn`
    // message.
    if (type === 'learn') this.#answers.set(from, 'hasId');
    const step = decideFounding(this.#answers);
    return step.type === 'found' || (step.type === 'join' && type !== 'preVoteGranted');
  }

  /** Logs the peers that the member is waiting for, until the wait ends or the member stops. */
  async reportWait(): Promise<void> {
    const { environment, lifecycle, onLog } = this.#member;
    const reporter = new WaitReporter(environment, (reason) =>
      onLog?.(`has no data, so it does not vote yet: ${reason}`, {
        level: 'warn',
        event: 'waitingForMembers',
        members: this.awaited,
      }),
    );
    while (this.awaited.length > 0 && !lifecycle.isStopped) {
      const awaited = [...this.#peers].filter(([name]) => this.awaited.includes(name));
      reporter.report(describeAwaited(awaited.map(([name, at]) => `"${name}" at ${formatEndpoint(at)}`)));
      await backgroundDelay(environment, REPORT_INTERVAL_MS);
    }
  }

  get #isLogEmpty(): boolean {
    const { learner, acceptor } = this.#member.core;
    return learner.membership.cluster === '' && acceptor.log.get(FIRST_SLOT) === undefined;
  }
}
