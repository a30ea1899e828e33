/** Makes one long call in a process of its own, and prints its duration in milliseconds. Arguments: ADDRESS CALL. */
import { connect } from 'coterie';
import { indexes, PREFIX, Ticket } from './tickets.ts';

const [address = '', name = ''] = process.argv.slice(2);
await using store = connect(address, { timeoutMs: 60_000 });
const tickets = store.collection(PREFIX, Ticket, { indexes });

export type CallName = 'build' | 'deleteByKey' | 'deleteByIndex';
const CALLS: Record<CallName, () => Promise<unknown>> = {
  build: () => Promise.all([tickets.index('code').build(), tickets.index('owner').build()]),
  deleteByKey: () => tickets.deleteMany({ all: true }),
  deleteByIndex: () => tickets.index('owner').deleteMany({ all: true }),
};

const startMs = performance.now();
await CALLS[name as CallName]();
console.log(performance.now() - startMs);
