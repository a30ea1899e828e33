/**
 * A shop that stores orders and charges for them in the background. It is an ordinary program, and any number of
 * instances can run at once. `simulation.js` tests it unchanged.
 */
import { compare, connect, op } from 'coterie';
import express from 'express';

const { COTERIE_ENDPOINTS = '127.0.0.1:2379', PAYMENTS_URL = 'http://127.0.0.1:4000', PORT = 3000 } = process.env;

const store = connect(COTERIE_ENDPOINTS);
const payments = store.queue('payments', { attempts: 100, backoffMaxMs: 2_000 });

// A job runs at least once, so the provider must be able to recognize a repeated charge.
payments.work(
  async (job) => {
    const response = await fetch(`${PAYMENTS_URL}/charges`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'idempotency-key': job.value.order },
      body: JSON.stringify(job.value),
      signal: AbortSignal.timeout(2_000),
    });
    if (!response.ok) throw new Error(`the provider answered ${response.status}`);
    await job.done(op.put(`orders/${job.value.order}`, 'paid'));
    console.log(`order ${job.value.order} is paid`);
  },
  { concurrency: 5 },
);

const app = express().use(express.json());

// The customer chooses the order's id, so repeating the request is safe.
app.put('/orders/:order', async (request, response) => {
  const { order } = request.params;
  await store
    .txn()
    .if(compare.version(`orders/${order}`).equals(0))
    .then(op.put(`orders/${order}`, 'unpaid'), payments.adds({ order, cents: request.body.cents }))
    .commit();
  response.status(202).json({ order });
});

app.get('/orders/:order', async (request, response) => {
  const found = await store.get(`orders/${request.params.order}`);
  response.status(found === null ? 404 : 200).json({ state: found?.valueText });
});

app.listen(PORT, () => console.log(`listening on port ${PORT}`));

setInterval(async () => {
  const counts = await payments.counts().catch(() => null);
  if (counts?.waiting > 0) console.log(`${counts.waiting} payments are waiting`);
}, 5_000);
