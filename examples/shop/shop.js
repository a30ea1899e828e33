/** One instance of the shop. Any number can run at once. See docs/guide/service.md. */
import { once } from 'node:events';
import { isCoterieError } from 'coterie';
import express from 'express';
import { OrderId, OrderRequest, openOrders } from './orders.js';
import { openStore } from './store.js';

const { PROVIDER_URL = 'http://127.0.0.1:4000', HOST = '127.0.0.1', PORT = 3000 } = process.env;

const store = await openStore();
const orders = openOrders(store, PROVIDER_URL);
const workers = orders.startWorkers();
const app = express().use(express.json());

app.put('/orders/:id', async (request, response) => {
  if (!OrderId.safeParse(request.params.id).success)
    return response.status(400).json({ error: 'an order id is 1 to 64 ASCII letters, digits, "_" or "-"' });
  const { data, error } = OrderRequest.safeParse(request.body);
  if (error) return response.status(400).json({ error: error.issues });
  response.status(202).json(await orders.place(request.params.id, data));
});

app.get('/orders/:id', async (request, response) => {
  const order = await orders.get(request.params.id);
  response.status(order ? 200 : 404).json(order ?? { error: 'no such order' });
});

app.get('/customers/:customer/orders', async (request, response) => {
  response.json(await orders.list(request.params.customer, request.query.cursor));
});

app.delete('/customers/:customer/orders', async (request, response) => {
  response.json({ deleted: await orders.deleteHistory(request.params.customer) });
});

// A linearizable read succeeds only while this instance reaches a majority of the store.
app.get('/ready', async (_request, response) => {
  await store.get('ready', { signal: AbortSignal.timeout(1_000) });
  response.sendStatus(workers.some(({ signal }) => signal.aborted) ? 503 : 200);
});

// After a 503 the order may or may not exist. The client repeats the request, at any instance.
app.use((error, _request, response, _next) => {
  if (isCoterieError(error, 'outOfBounds')) return response.status(409).json({ error: 'out of stock' });
  if (isCoterieError(error, 'invalidArgument')) return response.status(400).json({ error: error.message });
  console.error(String(error));
  const isStoreProblem =
    isCoterieError(error, 'unavailable', 'unknownOutcome', 'answerGone', 'closed', 'noSpace') ||
    error.name === 'TimeoutError';
  response.status(error.status ?? (isStoreProblem ? 503 : 500)).json({ error: error.message });
});

const server = app.listen(PORT, HOST);
await once(server, 'listening');
console.log(`listening on port ${PORT}`);

// Finish the requests and jobs in progress, and return the jobs that take too long to the other instances.
process.once('SIGTERM', async () => {
  const timeoutMs = 20_000;
  setTimeout(() => server.closeAllConnections(), timeoutMs).unref();
  // `close` ends only the connections that are idle now. A busy one would be kept alive, and bring new requests.
  setInterval(() => server.closeIdleConnections(), 100).unref();
  await Promise.all([once(server.close(), 'close'), ...workers.map((worker) => worker.close({ timeoutMs }))]);
  await store.close();
  console.log('stopped');
});
