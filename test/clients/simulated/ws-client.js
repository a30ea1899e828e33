/** Sends numbered messages, checks that each connection echoes them in order, and reconnects when it falls silent. */
import assert from 'node:assert/strict';
import WebSocket from 'ws';

const message = (number) => `${number} `.repeat(1 + (number % 4) * 2_000);

function connect() {
  const socket = new WebSocket('ws://server:3000');
  const silence = setTimeout(() => socket.terminate(), 3_000);
  let [sent, received, sender] = [0, 0, undefined];
  socket.on('open', () => {
    sender = setInterval(() => socket.send(message(sent++)), 400);
  });
  socket.on('message', (data) => {
    assert.equal(String(data), message(received++));
    silence.refresh();
    console.log('echoed');
  });
  socket.on('error', (error) => console.error(error.message));
  socket.on('close', () => {
    clearTimeout(silence);
    clearInterval(sender);
    setTimeout(connect, 200);
  });
}

connect();
