/**
 * Two-phase commit between groups, which are prepared in the order of their names. An attempt aborts if a participant
 * refuses it or does not vote in time, and the client's retry starts the next attempt.
 */
import {
  type Call,
  type Config,
  type Configuration,
  type DataRequest,
  execute,
  type Operation,
  operationsOf,
  type Result,
  type Return,
  replyTo,
  sendToAll,
  shardOf,
  shardsOf,
} from './common.ts';
import type { Node } from './coterie.ts';

type Id = { coordinator: string; number: number; client: string };
type Prepare = { type: 'prepare'; id: Id; operations: Operation[] };
/** `results` is null for a refusal. */
type Vote = { type: 'vote'; id: Id; from: string; results: Record<number, Result[]> | null };
type Decision = { type: 'commit' | 'abort'; id: Id };
type Attempt = {
  id: Id;
  call: Call<DataRequest>;
  /** The participants that have not voted or, after the decision, have not acknowledged it. */
  waitingFor: string[];
  results: Record<number, Result[]>;
  decision: Decision['type'] | null;
  ticks: number;
};
export type TransactionMessage =
  Call<DataRequest> | Prepare | Vote | Decision | { type: 'ended'; id: Id; from: string } | { type: 'tick'; id: Id };

export type Data = {
  configuration: Configuration;
  /** The configuration that waits for the transactions to end. New ones are refused meanwhile. */
  next: Configuration | null;
  shards: Record<number, Record<string, string>>;
  replies: Record<string, Return>;
  attemptCount: number;
  attempts: Record<number, Attempt>;
  /** A request holds its keys' locks if no earlier one uses any of them. */
  queue: Prepare[];
  /** The latest attempt that has ended here, by coordinator and client. */
  ended: Record<string, number>;
};

const TIMEOUT_TICKS = 8;

export function onTransactionMessage(node: Node<Config>, data: Data, message: TransactionMessage) {
  if (message.type === 'call') return onCall(node, data, message);
  if (message.type === 'prepare') return onPrepare(node, data, message);
  if (message.type === 'commit' || message.type === 'abort') return onDecision(node, data, message);
  const attempt = data.attempts[message.id.number];
  if (attempt === undefined) return;
  if (message.type === 'ended') {
    attempt.waitingFor = attempt.waitingFor.filter((group) => group !== message.from);
    if (attempt.waitingFor.length === 0) delete data.attempts[message.id.number];
  }
  if (attempt.decision !== null) return;
  if (message.type === 'vote') onVote(node, data, attempt, message);
  if (message.type === 'tick' && ++attempt.ticks > TIMEOUT_TICKS) decide(node, data, attempt, 'abort');
}

export function resend(node: Node<Config>, data: Data) {
  for (const attempt of Object.values(data.attempts)) {
    transmit(node, data, attempt);
    if (attempt.decision === null) node.send(node.id, { type: 'tick', id: attempt.id });
  }
}

function onCall(node: Node<Config>, data: Data, call: Call<DataRequest>) {
  const { client, seq, request } = call;
  if (seq <= (data.replies[client]?.seq ?? 0)) return node.send(client, data.replies[client]);
  const isRunning = ({ id, decision }: Attempt) => id.client === client && decision === null;
  if (!serves(data, shardsOf(request)[0]) || Object.values(data.attempts).some(isRunning)) return;
  data.attemptCount += 1;
  const id = { coordinator: node.config.group, number: data.attemptCount, client };
  data.attempts[id.number] = { id, call, waitingFor: groupsOf(data, request), results: {}, decision: null, ticks: 0 };
  transmit(node, data, data.attempts[id.number]);
}

function transmit(node: Node<Config>, { configuration }: Data, { id, call, waitingFor, decision }: Attempt) {
  const { groups } = node.config;
  if (decision !== null) {
    for (const group of waitingFor) sendToAll(node, groups[group], { type: decision, id });
    return;
  }
  const isNext = (operation: Operation) => configuration.owners[shardOf(operation)] === waitingFor[0];
  sendToAll(node, groups[waitingFor[0]], {
    type: 'prepare',
    id,
    operations: operationsOf(call.request).filter(isNext),
  });
}

function onVote(node: Node<Config>, data: Data, attempt: Attempt, { from, results }: Vote) {
  if (from !== attempt.waitingFor[0]) return;
  if (results === null) return decide(node, data, attempt, 'abort');
  Object.assign(attempt.results, results);
  attempt.waitingFor.shift();
  if (attempt.waitingFor.length > 0) return transmit(node, data, attempt);
  const { client, seq, request } = attempt.call;
  data.replies[client] = { type: 'return', seq, result: replyTo(request, attempt.results) };
  node.send(client, data.replies[client]);
  decide(node, data, attempt, 'commit');
}

function decide(node: Node<Config>, data: Data, attempt: Attempt, decision: Decision['type']) {
  attempt.decision = decision;
  attempt.waitingFor = groupsOf(data, attempt.call.request);
  transmit(node, data, attempt);
}

function onPrepare(node: Node<Config>, data: Data, prepare: Prepare) {
  const { id, operations } = prepare;
  if (id.number <= (data.ended[`${id.coordinator}/${id.client}`] ?? 0)) return;
  if (queued(data, id) === undefined) {
    if (!operations.every((operation) => serves(data, shardOf(operation)))) return vote(node, id, null);
    data.queue.push(prepare);
  }
  const holder = lockHolders(data).find((held) => held === queued(data, id));
  if (holder !== undefined) vote(node, id, run(structuredClone(data.shards), holder));
}

function onDecision(node: Node<Config>, data: Data, { type, id }: Decision) {
  const [prepare, holders] = [queued(data, id), lockHolders(data)];
  if (prepare !== undefined && type === 'commit') run(data.shards, prepare);
  data.queue = data.queue.filter((other) => other !== prepare);
  const origin = `${id.coordinator}/${id.client}`;
  data.ended[origin] = Math.max(data.ended[origin] ?? 0, id.number);
  sendToAll(node, node.config.groups[id.coordinator], { type: 'ended', id, from: node.config.group });
  for (const holder of lockHolders(data)) {
    if (!holders.includes(holder)) vote(node, holder.id, run(structuredClone(data.shards), holder));
  }
}

function vote(node: Node<Config>, id: Id, results: Vote['results']) {
  sendToAll(node, node.config.groups[id.coordinator], { type: 'vote', id, from: node.config.group, results });
}

function run(shards: Data['shards'], { operations }: Prepare) {
  const results: Record<number, Result[]> = {};
  for (const operation of operations) {
    const id = shardOf(operation);
    results[id] = [...(results[id] ?? []), execute(shards[id], operation)];
  }
  return results;
}

function lockHolders({ queue }: Data) {
  const conflict = (a: Prepare, b: Prepare) =>
    a.operations.some(({ key }) => b.operations.some((it) => it.key === key));
  return queue.filter((prepare, index) => !queue.slice(0, index).some((earlier) => conflict(earlier, prepare)));
}

function queued({ queue }: Data, { coordinator, number }: Id) {
  return queue.find(({ id }) => id.coordinator === coordinator && id.number === number);
}

function groupsOf({ configuration }: Data, request: DataRequest) {
  return [...new Set(shardsOf(request).map((id) => configuration.owners[id]))].sort();
}

function serves({ shards, next }: Data, id: number) {
  return id in shards && next === null;
}
