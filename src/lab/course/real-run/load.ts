import type { NodeId } from '../../../kernel/address.ts';
import { print } from '../../../kernel/data/print.ts';
import { History } from '../../histories/history.ts';
import { checkedRequest } from '../check-arguments.ts';
import { checkReply } from '../history.ts';
import { type Body, type Lab, LabError } from '../lab.ts';

interface Request {
  readonly body: Body;
  /** True for a status query, which is left out of the history. */
  readonly isQuery: boolean;
  readonly onReply?: (reply: Body) => void;
}

export interface PendingRequest extends Request {
  readonly sentAtMs: number;
  /** Its id in the history, or null for a status query. */
  readonly id: number | null;
}

/** Plays `app` in a real run: sends each node one request at a time, and records the history. */
export class Load {
  readonly history: History<Body, Body> = new History();
  readonly pending: Map<NodeId, PendingRequest> = new Map();
  readonly #lab: Lab;
  readonly #deliver: (node: NodeId, body: Body) => void;
  readonly #now: () => number;
  /** The requests of `call` that have not been sent. They go before those of the generators. */
  readonly #queues = new Map<NodeId, Request[]>();
  #generators: ReadonlyMap<NodeId, Iterator<Body>> = new Map();

  constructor(lab: Lab, deliver: (node: NodeId, body: Body) => void, now: () => number) {
    this.#lab = lab;
    this.#deliver = deliver;
    this.#now = now;
  }

  /** Keeps these clients busy from now on, and no others. */
  generate(generators: ReadonlyMap<NodeId, Iterator<Body>>): void {
    for (const generator of generators.values()) {
      if (typeof generator?.next !== 'function')
        throw new LabError(`'requests' must be a generator function, but has returned ${print(generator)}`);
    }
    this.#generators = generators;
    for (const client of generators.keys()) this.#sendNext(client);
  }

  /** Sends a request after the node's pending one and earlier calls, and resolves with the reply. */
  call(node: NodeId, body: Body, isQuery: boolean): Promise<Body> {
    const { promise, resolve } = Promise.withResolvers<Body>();
    this.#queues.set(node, [...(this.#queues.get(node) ?? []), { body, isQuery, onReply: resolve }]);
    this.#sendNext(node);
    return promise;
  }

  /** @throws TestFailure if the reply is unexpected or malformed */
  onReply(node: NodeId, reply: Body): void {
    const request = this.pending.get(node);
    const failure = checkReply(this.#lab, node, request?.body ?? null, reply);
    if (request === undefined || failure !== null) throw failure;
    this.pending.delete(node);
    if (request.id !== null) this.history.complete(request.id, reply, this.#now());
    request.onReply?.(reply);
    this.#sendNext(node);
  }

  #sendNext(node: NodeId): void {
    if (this.pending.has(node)) return;
    const request = this.#queues.get(node)?.shift() ?? this.#generated(node);
    if (request === null) return;
    const body = checkedRequest(request.body);
    const sentAtMs = this.#now();
    const id = request.isQuery ? null : this.history.invoke(node, body, sentAtMs);
    this.pending.set(node, { ...request, sentAtMs, id });
    this.#deliver(node, body);
  }

  #generated(node: NodeId): Request | null {
    const generator = this.#generators.get(node);
    if (generator === undefined) return null;
    const next = generator.next();
    if (next.done === true) throw new LabError(`'requests' must yield without end, but has ended for ${node}`);
    return { body: next.value, isQuery: false };
  }
}
