/** A model of a payment provider. It answers a repeated idempotency key without charging again. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

/** Listens on `port`, and returns the list to which it adds each charge. */
export async function serveProvider(port) {
  const charges = [];
  const seenKeys = new Set();
  const server = createServer(async (request, response) => {
    const charge = await json(request).catch(() => null);
    if (charge === null) return response.writeHead(400).end();
    const key = request.headers['idempotency-key'];
    if (key === undefined || !seenKeys.has(key)) charges.push(charge);
    seenKeys.add(key);
    await setTimeout(50 + 200 * Math.random());
    response.writeHead(201).end();
  });
  await once(server.listen(port), 'listening');
  return charges;
}
