/** Sends 50 numbered messages, and exits when all have been acknowledged. */
import { setTimeout } from 'node:timers/promises';
import { io } from 'socket.io-client';

const socket = io(process.env.SERVER_URL, { retries: 1_000, ackTimeout: 1_000 });
const acknowledgements = [];
for (let number = 0; number < 50; number += 1) {
  acknowledgements.push(socket.emitWithAck('message', number));
  await setTimeout(400);
}
await Promise.all(acknowledgements);
process.exit(0);
