/** A small service that uses time, randomness and the network, and holds enough memory that a leak shows. */
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { setTimeout } from 'node:timers/promises';

const counts = new Array(50_000).fill(0);

createServer(async (_request, response) => {
  await setTimeout(100 * Math.random());
  const body = JSON.stringify({ count: ++counts[0], id: randomUUID(), date: new Date(), now: performance.now() });
  console.log(body);
  response.end(body);
}).listen(3000);
