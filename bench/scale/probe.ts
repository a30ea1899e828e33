/**
 * Loaded into a real member with `--import probe.ts?directory=DIRECTORY`. Answers each connection to the Unix socket
 * `DIRECTORY/PID` with the member's `CpuUsage`, which its metrics do not have.
 */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Transport } from '../../src/runtimes/host/net/transport.ts';
import type { CpuUsage } from '../../test/support/simulated-cpu.ts';

const directory = new URL(import.meta.url).searchParams.get('directory');
assert(directory !== null, "the probe's URL must name a directory");

let peerMessages = 0;
const { send } = Transport.prototype;
Transport.prototype.send = function (to, from, message) {
  peerMessages += 1;
  send.call(this, to, from, message);
};

const server = createServer((socket) => {
  const { user, system } = process.threadCpuUsage();
  socket.end(JSON.stringify({ busyUs: user + system, peerMessages } satisfies CpuUsage));
});
server.listen(join(directory, String(process.pid))).unref();
