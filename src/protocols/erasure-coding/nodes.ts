import { address, type NodeId } from '../../kernel/address.ts';
import { requireArray, requireNames, requireObject, requireString, requireTimeout } from '../bounds.ts';
import type { Input, Nodes } from '../entry.ts';
import { nodeNames } from '../sizing.ts';
import { Client, Master, type Operation, Server } from './erasure-coding.ts';
import { requireCode } from './reed-solomon.ts';

const MASTER = 'master';
const RETRY_MS = 100;

/** The operations of each client, by the name of its node. */
export type Clients = Readonly<Record<NodeId, readonly Operation[]>>;

export interface ClusterOptions {
  /** The interval between a client's retries, and between two scrubs of a server. Default: 100. */
  readonly retryMs?: number;
}

export function nodesOf(
  k: number,
  n: number,
  clients: Clients,
  options: ClusterOptions = {},
  ServerClass: typeof Server = Server,
): Nodes {
  requireCode(k, n);
  requireClients(clients);
  requireObject('the options', options, '{ retryMs: 100 }');
  const { retryMs = RETRY_MS } = options;
  requireOneTextPerFile(Object.values(clients).flat());
  requireNoDeadlock(clients);
  requireTimeout('retryMs', retryMs);
  const names = nodeNames(n);
  requireNames('nodes', [MASTER, ...names, ...Object.keys(clients)], 1);
  const configuration = { k, servers: names.map((name) => address(name)), master: address(MASTER), retryMs };
  return Object.fromEntries([
    ...Object.entries(clients).map(([name, operations]) => [name, () => new Client(configuration, operations)]),
    [MASTER, () => new Master(configuration)],
    ...names.map((name) => [name, () => new ServerClass(configuration)]),
  ]);
}

function requireClients(clients: Clients): void {
  const example = "{ type: 'store', file: 'letter', text: 'Hello' }";
  requireObject('the clients', clients, `{ ann: [${example}] }`);
  for (const [name, operations] of Object.entries(clients)) {
    requireArray(`the operations of ${name}`, operations, `[${example}]`);
    for (const operation of operations) {
      requireObject(`an operation of ${name}`, operation, example);
      if (!['store', 'read'].includes(operation.type)) {
        throw new RangeError(`the type of an operation must be 'store' or 'read': got '${operation.type}'`);
      }
      requireString('the file of an operation', operation.file);
      if (operation.type === 'store') requireString('the text of a store', operation.text);
    }
  }
}

/** Fragments of different contents must never be decoded together. */
function requireOneTextPerFile(operations: readonly Operation[]): void {
  const texts = new Map<string, string>();
  for (const { file, text } of operations.filter((operation) => operation.type === 'store')) {
    if ((texts.get(file) ?? text) !== text) {
      throw new RangeError(`files are immutable, but '${file}' is stored with two different texts: use two names`);
    }
    texts.set(file, text);
  }
}

/** A read waits until its file exists, and delays the later operations of its client. */
function requireNoDeadlock(clients: Clients): void {
  const queues = Object.values(clients).map((operations) => [...operations]);
  const stored = new Set<string>();
  for (let hasProgressed = true; hasProgressed;) {
    hasProgressed = false;
    for (const queue of queues) {
      const [next] = queue;
      if (next === undefined || (next.type === 'read' && !stored.has(next.file))) continue;
      stored.add(next.file);
      queue.shift();
      hasProgressed = true;
    }
  }
  const [blocked] = queues.flat();
  if (blocked !== undefined) {
    throw new RangeError(
      `a read waits for its file, so some client must store it: no client ever gets to store '${blocked.file}'`,
    );
  }
}

export function loseDisk(server: NodeId): Input {
  return { to: address(server), message: { type: 'lose-disk' } };
}
