import { setTimeout } from 'node:timers/promises';
import type { NodeId } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import { shardsService } from '../../api/shards_pb.ts';
import type { RemoteBackend } from '../../client/backends/remote.ts';
import { type ConnectOptions, connectBackend } from '../../client/connection.ts';
import { isUnavailableOrUnknown, UnavailableError } from '../../client/kv/errors.ts';
import { type NodeState, type RecoveryStep, recoveryStepV7 } from '../../server/maintenance/recovery-steps.ts';
import { AdminError } from '../errors.ts';
import { isListening } from '../local-address.ts';
import { retryStep, STEP_TIMEOUT_MS, sendStep } from '../steps.ts';
import type { RecoveryPlan } from './plan.ts';
import type { Survivors } from './recover.ts';

/**
 * Timeout for inspecting a node. Without a quorum, a member waits one second before the login and another before the
 * reply.
 */
const INSPECT_TIMEOUT_MS = 6_000;
/**
 * Attempts to inspect a node. A leader that has just lost its quorum still holds its lease, so it tries to replicate
 * the login, which times out. By the second attempt the lease has expired, and the member issues a local token.
 */
const INSPECT_ATTEMPTS = 2;

/** Connections to the members of a cluster that respond, each at its own client address. */
export class SurvivorConnections implements Survivors, AsyncDisposable {
  readonly #options: ConnectOptions;
  readonly #nodes = new Map<NodeId, { readonly address: string; readonly backend: RemoteBackend }>();
  #states: NodeState[] = [];

  constructor(options: ConnectOptions) {
    this.#options = options;
  }

  /**
   * Returns the states of the endpoints, and of every other member that they know.
   * @throws UnavailableError  if no endpoint responds
   */
  async discover(endpoints: readonly string[]): Promise<NodeState[]> {
    const tried = new Set<string>();
    const failures: string[] = [];
    for (let addresses = endpoints; addresses.length > 0;) {
      for (const address of addresses) tried.add(address);
      const inspections = addresses.map(async (address) => {
        const result = await this.#inspect(address);
        if (result instanceof Error) failures.push(result instanceof UnavailableError ? result.why : result.message);
        else this.#add(address, result, endpoints.includes(address));
      });
      await Promise.all(inspections);
      const others = this.#states.flatMap(({ members }) => members).filter(({ node }) => !this.#nodes.has(node));
      addresses = [...new Set(others.map(({ client }) => client))].filter((at) => at !== '' && !tried.has(at));
    }
    if (this.#states.length > 0) return this.#states;
    throw new UnavailableError(`no endpoint responded (${failures.join('; ')}): start the surviving nodes first`);
  }

  /** Returns the state of the member at this address, or the last error if it does not respond. */
  async #inspect(address: string): Promise<NodeState | Error> {
    for (let attempt = 1; ; attempt += 1) {
      const probe = connectBackend([address], { ...this.#options, timeoutMs: INSPECT_TIMEOUT_MS });
      try {
        return await sendStep<RecoveryStep, NodeState>(probe, shardsService.recover, recoveryStepV7, {
          type: 'inspect',
        });
      } catch (error) {
        if (!isUnavailableOrUnknown(error)) throw error;
        if (attempt === INSPECT_ATTEMPTS) return error;
      } finally {
        await probe.close();
      }
    }
  }

  /** @param isGiven  whether the user listed this address, rather than another member */
  #add(address: string, state: NodeState, isGiven: boolean): void {
    const [first = state] = this.#states;
    if (state.cluster !== first.cluster && isGiven)
      throw new AdminError(`${address} belongs to another cluster than ${first.node}: list the endpoints of only one`);
    if (state.cluster !== first.cluster || this.#nodes.has(state.node)) return;
    const backend = connectBackend([address], { ...this.#options, timeoutMs: STEP_TIMEOUT_MS });
    this.#nodes.set(state.node, { address, backend });
    this.#states = [...this.#states, state];
  }

  /** @throws AdminError  if a node that the plan counts as lost shows any sign of running */
  async requireStopped({ lost }: RecoveryPlan): Promise<void> {
    const advice =
      'If it can become available again, wait for it, or add its client address to --endpoints. Otherwise stop it for good';
    const checks = lost.map(async ({ node, client, peer }) => {
      const witness = this.#states.find(({ connected }) => connected.includes(node));
      if (witness !== undefined)
        throw new AdminError(
          `${node} is not lost: ${witness.node} is connected to it, but it is not reachable from here. Run this on a member's machine, or add its client address to --endpoints. If it hangs, restart or stop it`,
        );
      const address = client || peer;
      if (await isListening(address))
        throw new AdminError(`${node} may not be lost: its address, ${address}, accepts connections. ${advice}`);
    });
    await Promise.all(checks);
  }

  addressOf(node: NodeId): string {
    return this.#connection(node).address;
  }

  send<Reply>(node: NodeId, step: RecoveryStep): Promise<Reply> {
    return retryStep(() => sendStep(this.#connection(node).backend, shardsService.recover, recoveryStepV7, step));
  }

  sleep(delayMs: number): Promise<void> {
    return setTimeout(delayMs);
  }

  #connection(node: NodeId): { readonly address: string; readonly backend: RemoteBackend } {
    const connection = this.#nodes.get(node);
    assert(connection !== undefined, () => `${node} must have responded to count as a survivor`);
    return connection;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#nodes.values().map(({ backend }) => backend.close()));
  }
}
