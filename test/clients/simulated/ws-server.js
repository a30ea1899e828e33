import { WebSocketServer } from 'ws';

new WebSocketServer({ port: 3000, perMessageDeflate: true }).on('connection', (socket) => {
  socket.on('error', (error) => console.error(error.message));
  socket.on('message', (message) => socket.send(message));
});
