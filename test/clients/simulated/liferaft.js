/**
 * A node of liferaft 1.0.0, with the package's own log. liferaft leaves the transport to its user; this one sends a
 * datagram per packet. While the node leads, it proposes commands. It prints each command that it commits.
 */
import { createSocket } from 'node:dgram';
import { hostname } from 'node:os';
import LifeRaft from 'liferaft';
import Log from 'liferaft/log.js';
import { MemoryLevel } from './memory-level.js';

const PORT = 7000;
const socket = createSocket('udp4').bind(PORT);

class DatagramRaft extends LifeRaft {
  /** Called on the object that stands for a peer. The peer's reply arrives as a datagram of its own. */
  write(packet, callback) {
    socket.send(JSON.stringify({ packet }), PORT, this.address, (error) => callback(error));
  }
}

const raft = new DatagramRaft(hostname(), {
  Log,
  adapter: (path) => new MemoryLevel(path),
  heartbeat: 200,
  'election min': 600,
  'election max': 1_200,
});
for (const peer of process.env.NODES.split(',')) raft.join(peer);

socket.on('message', (bytes, sender) => {
  const { packet, isReply } = JSON.parse(bytes);
  raft.emit('data', packet, async (pending) => {
    const reply = await pending;
    if (reply && !isReply) socket.send(JSON.stringify({ packet: reply, isReply: true }), PORT, sender.address);
  });
});

let proposed = 0;
setInterval(() => {
  if (raft.state === LifeRaft.LEADER) void raft.command(`${hostname()}#${++proposed}`);
}, 1_000);

raft.on('commit', (command) => console.log(command));
