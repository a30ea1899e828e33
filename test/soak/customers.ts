import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { PATIENCE_MS } from '../support/until.ts';
import { type Deployment, NAMES } from './deployment.ts';

const CUSTOMERS = 7;
const FIRST_TIMEOUT_MS = 2_000;
const RETRY_MS = 100;

/** Returns an order, and the state in which it must end. One in ten is declined or cannot be delivered. */
export function orderOf(index: number) {
  const problem = { 7: { card: 'stolen' }, 17: { address: 'the moon' } }[index % 20];
  const plain = { item: 'lamp', quantity: 1 + (index % 3), card: 'valid', address: 'Lisbon' };
  const body = { customer: `c${index % CUSTOMERS}`, ...plain, ...problem };
  return { id: `o${index}`, body, outcome: problem === undefined ? 'shipped' : 'cancelled' };
}

/** Uses the shop over HTTP, and checks each response. */
export class Customers {
  /** Of each answered request, including its retries. */
  readonly latenciesMs: number[] = [];
  retriedRequests = 0;
  readonly #deployment: Deployment;
  #turn = 0;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** Places an order, reads it back, and finds it in the customer's pages. Returns whether it was sent only once. */
  async visit(index: number): Promise<boolean> {
    const { id, body } = orderOf(index);
    const put = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const { attempts } = await this.#request(`/orders/${id}`, put);
    assert.partialDeepStrictEqual((await this.#request(`/orders/${id}`)).json, body);
    const listed = [];
    for (let cursor = ''; cursor !== null;) {
      const { json } = await this.#request(`/customers/${body.customer}/orders?cursor=${cursor}`);
      listed.push(...json.orders);
      cursor = json.cursor;
    }
    const ids = new Set(listed.map((order) => order.id));
    assert.ok(ids.has(id), `the pages lack the acknowledged order ${id}`);
    assert.equal(ids.size, listed.length, 'the pages repeat an order');
    const own = listed.filter(({ customer }) => customer === body.customer);
    assert.deepEqual(
      listed,
      own.sort((one, other) => other.placedAt - one.placedAt),
    );
    return attempts === 1;
  }

  /** Tries the instances in turn, without health checks. The timeout grows, so that a slow machine gets an answer too. */
  async #request(path: string, init: RequestInit = {}) {
    const startMs = performance.now();
    this.#turn += 1;
    const turn = this.#turn;
    for (let attempts = 1; performance.now() - startMs < PATIENCE_MS; attempts += 1) {
      const { httpPort } = this.#deployment.hosts[NAMES[(turn + attempts) % NAMES.length]];
      const signal = AbortSignal.timeout(FIRST_TIMEOUT_MS * attempts);
      const { status, json } = await fetch(`http://127.0.0.1:${httpPort}${path}`, { ...init, signal })
        .then(async (response) => ({ status: response.status, json: await response.json() }))
        .catch(() => ({ status: 503, json: null }));
      if (status !== 503) {
        assert.ok(status < 300, `${path} got ${status}: ${JSON.stringify(json)}`);
        this.latenciesMs.push(performance.now() - startMs);
        if (attempts > 1) this.retriedRequests += 1;
        return { json, attempts };
      }
      if (attempts % NAMES.length === 0) await setTimeout(RETRY_MS);
    }
    assert.fail(`no instance answers ${path}`);
  }
}
