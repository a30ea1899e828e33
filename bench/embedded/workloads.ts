/** The workloads of `npm run bench -- sqlite` and `-- cost`. They use no clock, and check every result. */
import assert from 'node:assert/strict';
import { numbersBelow, requireTotals } from '../checkout/shop.ts';
import { CALLERS, CHECKOUT_SHOP, type Database, type Order, PAGE_ORDERS, type QueueName } from './database.ts';

/** Orders in one transaction of a bulk load. */
export const BATCH_ORDERS = 250;
/** Orders or products in one transaction of the set-up. Release 0.5 allows only 128 writes. */
const SETUP_BATCH = 40;
const SHOP_ORDERS_MAX = 10_000;
const PRODUCTS_MAX = 10_000;
/** Callers wait while this many jobs are unfinished, so that they cannot outrun the worker. */
const BACKLOG_MAX = 150;
const FIRST_PLACED_AT = Date.UTC(2026, 0);
const ADDRESS = 'x'.repeat(100);

export type WorkloadName =
  | 'get'
  | 'lookup'
  | 'page'
  | 'index-page'
  | 'count'
  | 'unverified-count'
  | 'scan'
  | 'load'
  | 'put'
  | 'puts'
  | 'job'
  | 'checkout';

interface Workload {
  readonly title: string;
  /** Calls in a turn. A fixed number, unlike a duration, warms the compiler equally on any machine. */
  readonly calls: number;
  readonly callers: number;
}

export const WORKLOADS: Readonly<Record<WorkloadName, Workload>> = {
  get: { title: 'Get by key', calls: 20_000, callers: 1 },
  lookup: { title: 'Lookup by unique index', calls: 6_000, callers: 1 },
  page: { title: `Page of ${PAGE_ORDERS} by key`, calls: 800, callers: 1 },
  'index-page': { title: `Page of ${PAGE_ORDERS} by index`, calls: 400, callers: 1 },
  count: { title: 'Count of a shop by index', calls: 2, callers: 1 },
  'unverified-count': { title: 'The same with `verify: false`', calls: 400, callers: 1 },
  scan: { title: 'Full scan, per entry', calls: 1, callers: 1 },
  load: { title: 'Bulk load, per entry', calls: 10, callers: 1 },
  put: { title: 'Durable put, one at a time', calls: 600, callers: 1 },
  puts: { title: `Durable put, ${CALLERS} callers`, calls: 2_000, callers: CALLERS },
  job: { title: `Empty job, ${CALLERS} callers`, calls: 2_000, callers: CALLERS },
  checkout: { title: `Checkout with its job, ${CALLERS} callers`, calls: 1_000, callers: CALLERS },
};

export class Workloads {
  readonly #database: Database;
  /** Number of orders among which the reads choose. */
  readonly #size: number;
  readonly #shopOrders: number;
  readonly #products: number;
  readonly #workers = new Set<QueueName>();
  readonly #waitingForJob: (() => void)[] = [];
  #written: number;
  #checkouts = 0;
  #backlog = 0;
  #choices = 0;

  /** @param written  number of orders that the database has. `addOrders` or the workload `load` adds the rest of `size` */
  constructor(database: Database, size: number, written: number) {
    this.#database = database;
    this.#size = size;
    this.#shopOrders = Math.min(size, SHOP_ORDERS_MAX);
    this.#products = Math.min(size, PRODUCTS_MAX);
    this.#written = written;
  }

  async addProducts(): Promise<void> {
    const products = numbersBelow(this.#products);
    while (products.length > 0) await this.#database.addProducts(products.splice(0, SETUP_BATCH));
  }

  async addOrders(): Promise<void> {
    while (this.#written < this.#size) await this.#load(Math.min(SETUP_BATCH, this.#size - this.#written));
  }

  /** Makes so many calls, and waits for their jobs. Resolves with the number of operations. */
  async run(name: WorkloadName, calls: number): Promise<number> {
    const call = this.#calls[name];
    let left = calls;
    const caller = async (): Promise<void> => {
      while (left > 0) {
        left -= 1;
        await call();
      }
    };
    await Promise.all(Array.from({ length: WORKLOADS[name].callers }, caller));
    while (this.#backlog > 0) await this.#nextJob();
    if (name === 'scan') return calls * this.#written;
    return name === 'load' ? calls * BATCH_ORDERS : calls;
  }

  async audit(): Promise<void> {
    if (this.#checkouts > 0) requireTotals(await this.#database.totals(), this.#checkouts);
  }

  readonly #calls: Readonly<Record<WorkloadName, () => Promise<unknown>>> = {
    get: async () => {
      const number = this.#choose(this.#size);
      requireOrder(await this.#database.get(idOf(number)), number);
    },
    lookup: async () => {
      const number = this.#choose(this.#size);
      requireOrder(await this.#database.findByReceipt(receiptOf(number)), number);
    },
    page: async () => {
      const from = toHex(this.#choose(0xc000_0000));
      const page = await this.#database.pageById(from);
      assert(page.length === PAGE_ORDERS && page.every(({ id }) => id >= from));
    },
    'index-page': async () => {
      const span = (PAGE_ORDERS - 1) * this.#shops;
      const first = this.#choose(this.#size - span);
      const page = await this.#database.pageOfPaid(this.#shopOf(first), FIRST_PLACED_AT + first);
      requireOrder(page[PAGE_ORDERS - 1], first + span);
    },
    count: () => this.#count(true),
    'unverified-count': () => this.#count(false),
    scan: async () => {
      let seen = 0;
      await this.#database.scan(({ address }) => {
        if (address.length === ADDRESS.length) seen += 1;
      });
      assert.equal(seen, this.#written);
    },
    load: () => this.#load(BATCH_ORDERS),
    put: () => this.#database.put(this.#newOrder()),
    puts: () => this.#database.put(this.#newOrder()),
    job: async () => {
      await this.#admitJob('empty');
      await this.#database.addJob();
    },
    checkout: async () => {
      await this.#admitJob('payments');
      this.#checkouts += 1;
      await this.#database.checkout({ ...this.#newOrder(), shop: CHECKOUT_SHOP, state: 'placed' });
    },
  };

  get #shops(): number {
    return Math.floor(this.#size / this.#shopOrders);
  }

  #shopOf(number: number): string {
    return number < this.#size ? `shop-${number % this.#shops}` : 'later';
  }

  async #count(verify: boolean): Promise<void> {
    const shop = this.#choose(this.#shops);
    const expected = Math.ceil((this.#size - shop) / this.#shops);
    assert.equal(await this.#database.count(this.#shopOf(shop), verify), expected);
  }

  #load(length: number): Promise<void> {
    return this.#database.putMany(Array.from({ length }, () => this.#newOrder()));
  }

  #newOrder(): Order {
    const number = this.#written;
    this.#written += 1;
    return {
      id: idOf(number),
      receipt: receiptOf(number),
      shop: this.#shopOf(number),
      state: 'paid',
      placedAt: FIRST_PLACED_AT + number,
      product: this.#choose(this.#products),
      address: ADDRESS,
    };
  }

  /** Returns a pseudorandom number below `bound`. Every run gets the same sequence. */
  #choose(bound: number): number {
    this.#choices += 1;
    return shuffle(this.#choices) % bound;
  }

  async #admitJob(queue: QueueName): Promise<void> {
    if (!this.#workers.has(queue)) {
      this.#workers.add(queue);
      this.#database.work(queue, () => {
        this.#backlog -= 1;
        this.#waitingForJob.shift()?.();
      });
    }
    while (this.#backlog >= BACKLOG_MAX) await this.#nextJob();
    this.#backlog += 1;
  }

  #nextJob(): Promise<void> {
    return new Promise((resolve) => this.#waitingForJob.push(resolve));
  }
}

function requireOrder(order: Order | undefined, number: number): void {
  assert.equal(order?.placedAt, FIRST_PLACED_AT + number);
}

/** Ids arrive in no order, as UUIDs do. */
function idOf(number: number): string {
  return toHex(shuffle(number)) + toHex(number);
}

function receiptOf(number: number): string {
  return `R-${toHex(shuffle(~number))}`;
}

/** A permutation of the 32-bit numbers: each step, a multiplication by an odd number or a shifted xor, is reversible. */
function shuffle(number: number): number {
  const product = Math.imul(number, 0x9e37_79b1);
  return Math.imul(product ^ (product >>> 15), 0x9e37_79b1) >>> 0;
}

function toHex(number: number): string {
  return number.toString(16).padStart(8, '0');
}
