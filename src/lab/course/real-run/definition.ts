import type { NodeId } from '../../../kernel/address.ts';
import type { Random } from '../../../kernel/random.ts';
import type { Body, NodeConfig } from '../lab.ts';

/** How `lab run` starts a solution as real processes, loads it, and kills its nodes. All times are real. */
export interface RealRun {
  /** The nodes to start. Each runs the solution in a process of its own. */
  readonly nodes: Readonly<Record<NodeId, NodeConfig>>;
  /** The nodes that get the requests, one at a time each. They are never killed. */
  readonly clients: readonly NodeId[];
  /** Yields a client's requests, without end. Each is sent as soon as the one before has its reply. */
  readonly requests: (client: NodeId, random: Random) => Iterator<Body>;
  /** Requests that read all data. Every client must answer them at the start, after each kill and restart, and at the end. */
  readonly reads: readonly Body[];
  /** Waits until the handout allows another crash, and chooses it. Kills are numbered from 0. Default: no node may crash. */
  readonly nextKill?: (cluster: RealCluster, index: number) => Kill | Promise<Kill>;
}

/** Nodes that are killed at the same moment, and then restarted with their records. */
export interface Kill {
  readonly nodes: readonly NodeId[];
  /** Completes "killed s1, …", such as `the primary`. */
  readonly description: string;
  /** If true, the nodes stay down until the clients have answered the reads without them. Otherwise they restart at once. */
  readonly staysAvailable: boolean;
}

/** The running nodes, as `nextKill` sees them. All are up, and the load goes on meanwhile. */
export interface RealCluster {
  /** Sends a status query, which is left out of the history, and returns the reply. */
  query(node: NodeId, request: Body): Promise<Body>;
  /** Returns the one of the nodes that has sent the most messages since the last restart: usually their leader. */
  busiest(nodes: readonly NodeId[]): NodeId;
  sleep(ms: number): Promise<void>;
  /** Ends the run as a failure of the solution. */
  fail(property: string, message: string): never;
}
