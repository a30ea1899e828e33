import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { assert } from '../../src/kernel/assert.ts';
import { Shards } from '../../src/store/admin/shards.ts';
import type { Overview } from '../../src/store/sharding/placement/messages.ts';
import { MAIN } from '../support/paths.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { Network } from './network.ts';
import { peerAddress, RealNode } from './node.ts';

const NODE_COUNT = 5;

/** A cluster of real nodes, operated through the command line. */
export class RealCluster {
  readonly network: Network = new Network();
  /** The current members. */
  nodes: readonly RealNode[];
  /** Every node that was ever started, including those that have left. */
  readonly allNodes: RealNode[];
  readonly #logDirectory: string;

  /** @param program  the file of the `coterie` command that the first nodes run */
  constructor(logDirectory: string, program: string = MAIN) {
    this.#logDirectory = logDirectory;
    const machines = Array.from({ length: NODE_COUNT }, () => this.network.addMachine());
    const members = machines.map((machine, index) => `n${index + 1}=${peerAddress(machine)}`).join(',');
    this.nodes = machines.map(
      (machine, index) => new RealNode(`n${index + 1}`, machine, logDirectory, program, ['--cluster', members]),
    );
    this.allNodes = [...this.nodes];
  }

  get endpoints(): string[] {
    return this.nodes.map(({ client }) => client);
  }

  /** The members that run an earlier release. */
  get outdatedNodes(): RealNode[] {
    return this.nodes.filter(({ program }) => program !== MAIN);
  }

  node(name: string): RealNode {
    const node = this.nodes.find((each) => each.name === name);
    assert(node !== undefined, `the store reports node ${name}, which is not a member`);
    return node;
  }

  async startAll(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  /** Runs a `coterie` command until it succeeds. Faults may interrupt a command, so it must be safe to repeat. */
  async run(command: readonly string[], isDone: () => Promise<boolean> = async () => false): Promise<void> {
    let failure: unknown = null;
    await until(
      async () => {
        try {
          const typed = [MAIN, ...command, '--endpoints', this.endpoints.join(',')];
          return await promisify(execFile)(process.execPath, typed, { timeout: PATIENCE_MS });
        } catch (error) {
          failure = error;
          return (await isDone()) || undefined;
        }
      },
      () => `'coterie ${command.join(' ')}' did not succeed: ${failure}`,
    );
  }

  /** Adds a node on a new machine. It runs the oldest release in the cluster, so that a join never ends an upgrade. */
  async join(replacing: RealNode | null): Promise<RealNode> {
    const [contact] = this.nodes.filter((node) => node !== replacing && node.isRunning);
    assert(contact !== undefined, 'a node can join only while a member is running');
    const flags = ['--join', contact.client, ...(replacing === null ? [] : ['--replace', replacing.name])];
    const program = this.outdatedNodes[0]?.program ?? MAIN;
    const name = `n${this.allNodes.length + 1}`;
    const node = new RealNode(name, this.network.addMachine(), this.#logDirectory, program, flags);
    this.allNodes.push(node);
    await node.start();
    this.nodes = [...this.nodes, node];
    return node;
  }

  /** Waits until the store has removed a node that was drained or replaced, and then discards its machine. */
  async awaitRemoval(node: RealNode): Promise<void> {
    await this.overview(({ nodes }) => nodes.every((each) => each.node !== node.name), `${node.name} to be removed`);
    this.nodes = this.nodes.filter((each) => each !== node);
    await node.destroy();
  }

  /** Waits for an overview that meets the condition. */
  overview(isWanted: (overview: Overview) => boolean = () => true, what = 'an overview'): Promise<Overview> {
    let last: unknown = null;
    return until(
      async () => {
        await using shards = new Shards(this.endpoints, {}, { onProgress() {}, onObstacle() {} });
        const overview = await shards.show().catch((error: unknown) => String(error));
        last = overview;
        return typeof overview !== 'string' && isWanted(overview) ? overview : undefined;
      },
      () => `waited in vain for ${what}; the last reply was ${JSON.stringify(last)}`,
    );
  }

  /** Waits until every node is live, and every group has a leader. */
  healthy(): Promise<Overview> {
    return this.overview(
      ({ nodes, groups }) =>
        nodes.every(({ health }) => health === 'live') && groups.every(({ leader }) => leader !== null),
      'live nodes and a leader in every group',
    );
  }
}
