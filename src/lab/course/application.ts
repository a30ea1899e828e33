import { type Address, address, type NodeId } from '../../kernel/address.ts';
import { clone } from '../../kernel/data/clone.ts';
import { type Message, Process } from '../../kernel/process.ts';
import type { Simulation } from '../../runtimes/sim/simulation.ts';
import { type ClientEvent, checkHistory, checkReply } from './history.ts';
import { APP, type Body, type Lab, type TestFailure } from './lab.ts';

/** A node's reply, as the application's process outputs it. */
export interface Reply {
  readonly node: NodeId;
  readonly body: Body;
}

/** The application's process. It only hands replies to the test. */
export class App extends Process<Message, never, never, Reply> {
  override onMessage(from: Address, message: Message): void {
    // Runs share their messages, and a test may modify a reply.
    this.output({ node: from, body: clone(message) as Body });
  }
}

/** A request that waits to be sent or answered. */
export interface QueuedRequest {
  readonly body: Body;
  readonly isQuery: boolean;
  /** Pause before the request is sent. */
  readonly gapMs: number;
  readonly onSent?: () => void;
  readonly onReply?: (reply: Body) => void;
}

/** The history is checked after this many events, so that a run ends soon after a violation. */
const EVENTS_PER_CHECK = 16;

/** Sends each node its requests, one at a time, and records the history. */
export class Application {
  readonly events: (ClientEvent & { readonly atMs: number })[] = [];
  /** The unanswered request of each node, and when it was sent. */
  readonly pending: Map<NodeId, QueuedRequest & { readonly sentAtMs: number }> = new Map();
  completed = 0;
  readonly #lab: Lab;
  readonly #simulation: Simulation;
  /** The requests that have not been sent. A node has an entry only while it has such requests. */
  readonly #queues = new Map<NodeId, QueuedRequest[]>();
  /** Length of the longest prefix of `events` that is known to be linearizable. */
  #checked = 0;

  constructor(lab: Lab, simulation: Simulation) {
    this.#lab = lab;
    this.#simulation = simulation;
  }

  /** The requests that have been sent or are queued, without status queries. */
  get operations(): { readonly node: NodeId; readonly body: Body }[] {
    const sent = this.events.filter(({ type }) => type === 'request');
    const queued = [...this.#queues].flatMap(([node, queue]) => queue.map((request) => ({ ...request, node })));
    return [...sent, ...queued].filter(({ isQuery }) => !isQuery).map(({ node, body }) => ({ node, body }));
  }

  isBusy(node: NodeId): boolean {
    return this.pending.has(node) || this.#queues.has(node);
  }

  enqueue(node: NodeId, request: QueuedRequest): void {
    const wasBusy = this.isBusy(node);
    const queue = this.#queues.get(node) ?? [];
    queue.push(request);
    this.#queues.set(node, queue);
    if (!wasBusy) this.#scheduleNext(node);
  }

  clearQueues(): void {
    this.#queues.clear();
  }

  onReply({ node, body }: Reply): TestFailure | null {
    const request = this.pending.get(node);
    const failure = checkReply(this.#lab, node, request?.body ?? null, body);
    if (request === undefined || failure !== null) return failure;
    this.pending.delete(node);
    this.events.push({ type: 'reply', node, body, isQuery: request.isQuery, atMs: this.#simulation.nowMs });
    if (!request.isQuery) this.completed += 1;
    request.onReply?.(body);
    this.#scheduleNext(node);
    return this.events.length < this.#checked + EVENTS_PER_CHECK ? null : (this.firstViolation()?.failure ?? null);
  }

  /** Returns the first reply that makes the history not linearizable, or null. */
  firstViolation(): { readonly failure: TestFailure; readonly atMs: number } | null {
    if (this.#checked < this.events.length && checkHistory(this.#lab, this.events) !== null) {
      for (const [index, { atMs }] of this.events.entries()) {
        const failure = index < this.#checked ? null : checkHistory(this.#lab, this.events.slice(0, index + 1));
        if (failure !== null) return { failure, atMs };
      }
    }
    this.#checked = this.events.length;
    return null;
  }

  #scheduleNext(node: NodeId): void {
    const queue = this.#queues.get(node);
    const request = queue?.[0];
    if (queue === undefined || request === undefined) return;
    this.#simulation.after(request.gapMs, () => {
      if (this.#queues.get(node) !== queue) return; // the queue was cleared in the meantime
      queue.shift();
      if (queue.length === 0) this.#queues.delete(node);
      this.#send(node, request);
    });
  }

  #send(node: NodeId, request: QueuedRequest): void {
    const { body, isQuery } = request;
    const atMs = this.#simulation.nowMs;
    this.pending.set(node, { ...request, sentAtMs: atMs });
    this.events.push({ type: 'request', node, body, isQuery, atMs });
    request.onSent?.();
    this.#simulation.deliver(node, '', body, address(APP));
  }
}
