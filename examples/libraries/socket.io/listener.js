/** Receives ticks, and throws if a session that was never lost skips one, goes back, or falls silent. */
import assert from 'node:assert/strict';
import { io } from 'socket.io-client';

const socket = io(process.env.SERVER_URL, { transports: process.env.TRANSPORTS?.split(',') });
/** The ticks that have not been checked. Missed ticks are delivered before `connect` says whether the session is new. */
const ticks = [];
let last = null;
let pingsSinceTick = 0;

socket.on('connect', () => {
  console.log(`connected, recovered: ${socket.recovered}`);
  if (!socket.recovered) [last, ticks.length] = [null, 0];
  pingsSinceTick = 0;
});
socket.on('disconnect', (reason) => console.log(`disconnected: ${reason}`));
socket.on('tick', (tick) => {
  pingsSinceTick = 0;
  ticks.push(tick);
  queueMicrotask(check);
});
socket.io.on('ping', () => {
  if (socket.connected) assert.ok(++pingsSinceTick < 2, 'connected, but ticks no longer arrive');
});

function check() {
  for (const tick of ticks.splice(0)) {
    assert.ok(last === null || tick <= last + 1, `missed a tick: ${tick} came after ${last}`);
    assert.ok(last === null || tick > last, `went back: ${tick} came after ${last}`);
    last = tick;
  }
}
