import { type Address, address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import type { Nodes } from '../entry.ts';
import { faultyMaxOf } from './certificates.ts';
import { Client } from './client.ts';
import { Liar, LyingPrimary } from './liar.ts';
import { type Options, Replica } from './pbft.ts';

export type Make = (replicas: Replica['replicas']) => AnyProcess;

export interface Deployment {
  readonly replicas: readonly NodeId[];
  /** At most f of the replicas. */
  readonly faulty: readonly NodeId[];
  /** The operations of each client. */
  readonly clients: Readonly<Record<NodeId, readonly string[]>>;
  readonly options?: Options;
  /** Default: `Liar`. */
  readonly Faulty?: typeof Replica;
  readonly makeReplica?: Make | undefined;
  readonly makeFaulty?: Make | undefined;
  readonly makeClient?: (replicas: readonly Address[], texts: readonly string[]) => AnyProcess;
}

/** Clients sign their requests, unless the caller makes replicas of its own, which need not know that signature. */
export function deploy(deployment: Deployment): Nodes {
  const { replicas: names, faulty, clients, Faulty = Liar } = deployment;
  const isSigned = deployment.makeReplica === undefined && deployment.makeFaulty === undefined;
  const signers = [...Object.keys(clients), ...faulty].map((name) => address(name));
  const options: Options = { ...deployment.options, ...(isSigned && { clients: signers }) };
  const {
    makeReplica = (replicas) => new Replica(replicas, options),
    makeFaulty = (replicas) => new Faulty(replicas, options),
    makeClient = (replicas, texts) => new Client(replicas, texts, options),
  } = deployment;
  const replicas = names.map((name) => address(name));
  const faultyMax = faultyMaxOf(replicas);
  if (faulty.length > faultyMax) {
    throw new RangeError(`${names.length} replicas tolerate ${faultyMax} faulty ones: got ${faulty.length}`);
  }
  return Object.fromEntries([
    ...names.map((name) => [name, () => (faulty.includes(name) ? makeFaulty : makeReplica)(replicas)]),
    ...Object.entries(clients).map(([name, texts]) => [name, () => makeClient(replicas, texts)]),
  ]);
}

/** The model checker's instance: one request from the client, and a faulty first primary that has a request of its own. */
export function smallest(ReplicaClass: typeof Replica = Replica, ClientClass: typeof Client = Client): Nodes {
  const options: Options = { retransmits: false };
  return deploy({
    replicas: ['a', 'b', 'c', 'd'],
    faulty: ['a'],
    clients: { ann: ['tea'] },
    makeReplica: (replicas) => new ReplicaClass(replicas, options),
    makeFaulty: (replicas) => new LyingPrimary(replicas),
    makeClient: (replicas, texts) => new ClientClass(replicas, texts, options),
  });
}
