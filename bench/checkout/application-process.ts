/** The process that places orders and runs their jobs. Each system has its own, so that they share no heap and no JIT. */
import { Random } from '../../src/exports/kernel.ts';
import { ownCpuMicros } from '../../test/support/process-usage.ts';
import { serveParent } from '../child.ts';
import type { ApplicationCalls, Database, Replies, Request, Turn } from './application.ts';
import { coterieShop, shopInNamespaces } from './coterie-shop.ts';
import { postgresShop } from './postgres-shop.ts';
import { inTurn, newOrder, numbersBelow, requireTotals, type Shop } from './shop.ts';

type Coterie = typeof import('../../src/exports/coterie.ts');

/** Clients of a server, each with a worker. An embedded store has one. */
const CLIENTS = 3;
const CALLERS = 48;
const JOB_SLOTS = 48;
/** Callers wait while this many orders are unpaid, so that checkouts cannot outrun their jobs. */
const UNPAID_MAX = 150;
const TIMEOUT_MS = 30_000;

const random = new Random(1);
const waitingForPayment: (() => void)[] = [];
let shops: readonly Shop[] = [];
let products = 0;
let placed = 0;
let paid = 0;

serveParent<ApplicationCalls>({ handle });

async function handle(request: Request): Promise<Replies[Request['type']]> {
  switch (request.type) {
    case 'open':
      products = request.products;
      shops = await openShops(request.database);
      await inTurn(shops, 0).create(numbersBelow(products));
      for (const shop of shops) await shop.work(JOB_SLOTS / shops.length, onPaid);
      return 'done';
    case 'turn':
      return takeTurn(request.durationMs);
    case 'audit':
      requireTotals(await inTurn(shops, 0).totals(), placed);
      return 'done';
  }
}

async function openShops(database: Database): Promise<Shop[]> {
  switch (database.type) {
    case 'postgres':
      return numbersBelow(CLIENTS).map(() => postgresShop(database.port, database.hasSeparateStatements));
    case 'embedded': {
      const { open }: Coterie = await import(database.entryPoint ?? '../../src/exports/coterie.ts');
      return [coterieShop(await open(database.directory, database.options))];
    }
    case 'members': {
      const { connect }: Coterie = await import(database.entryPoint ?? '../../src/exports/coterie.ts');
      return numbersBelow(CLIENTS).map((index) => {
        const store = connect(inTurn(database.addresses, index), { timeoutMs: TIMEOUT_MS });
        const { namespaces, batchCompletions } = database;
        return namespaces === null ? coterieShop(store, { batchCompletions }) : shopInNamespaces(store, namespaces);
      });
    }
  }
}

/** Places orders for `durationMs`. The turn ends when all of them are paid. */
async function takeTurn(durationMs: number): Promise<Turn> {
  const [startMs, placedBefore, cpuUsBefore] = [performance.now(), placed, ownCpuMicros()];
  const call = async (shop: Shop): Promise<void> => {
    do {
      if (placed - paid >= UNPAID_MAX) await nextPayment();
      else {
        placed += 1;
        await shop.checkout(newOrder(random, random.integer(products), Date.now()));
      }
    } while (performance.now() - startMs < durationMs);
  };
  await Promise.all(numbersBelow(CALLERS).map((caller) => call(inTurn(shops, caller))));
  while (paid < placed) await nextPayment();
  return { orders: placed - placedBefore, elapsedMs: performance.now() - startMs, cpuUs: ownCpuMicros() - cpuUsBefore };
}

function nextPayment(): Promise<void> {
  return new Promise((resolve) => waitingForPayment.push(resolve));
}

function onPaid(): void {
  paid += 1;
  waitingForPayment.shift()?.();
}
