/** Broadcasts numbered ticks, and prints the numbered messages that it receives. */
import { createServer } from 'node:http';
import { Server } from 'socket.io';

const { HOST, PORT, MIDDLEWARE_MS } = process.env;
const http = createServer().listen(Number(PORT), HOST, () => console.log(`listening on ${http.address().port}`));
const io = new Server(http, {
  connectionStateRecovery: { skipMiddlewares: MIDDLEWARE_MS === undefined },
  pingInterval: 5_000,
});
// Stands for a middleware that looks up the user in a database.
if (MIDDLEWARE_MS !== undefined) io.use((_socket, next) => setTimeout(next, Number(MIDDLEWARE_MS)));
io.on('connection', (socket) => {
  socket.on('disconnect', (reason) => console.log(`${socket.id} disconnected: ${reason}`));
  socket.on('message', (number, acknowledge) => {
    console.log(`message ${number}`);
    acknowledge();
  });
});

let tick = 0;
setInterval(() => io.emit('tick', ++tick), 500);
