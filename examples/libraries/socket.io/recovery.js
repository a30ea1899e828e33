/** Checks connection state recovery: while `socket.recovered` is true, a client gets every event, in order. */
import { setTimeout } from 'node:timers/promises';
import { explore } from '../explore.js';

const { MIDDLEWARE_MS } = process.env;

await explore({}, async ({ start, healed, simulation }) => {
  await start('server', new URL('server.js', import.meta.url), { env: { PORT: 3000, MIDDLEWARE_MS } });
  await start('client', new URL('listener.js', import.meta.url), { env: { SERVER_URL: 'http://server:3000' } });
  // Beside the random faults, the client's connections break every few seconds. The server does not always hear of it.
  for (let count = 0; count < 6; count += 1) {
    await setTimeout(Math.random() * 5_000);
    const cut = simulation.partition(Math.random() < 0.5 ? [['client', 'server']] : []);
    simulation.disconnect([['server', 'client']]);
    await setTimeout(Math.random() * 3_000);
    simulation.heal(cut);
  }
  await healed();
  await setTimeout(15_000);
});
