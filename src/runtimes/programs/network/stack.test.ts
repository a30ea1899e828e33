import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../kernel/random.ts';
import type { NetworkPacket } from './packet.ts';
import { NetworkStack } from './stack.ts';
import type { TcpConnection } from './tcp.ts';

/** A client that is connected to a server, over a network that delivers only when the test says so. */
function connected() {
  const inFlight: { from: string; to: string; packet: NetworkPacket }[] = [];
  const stacks = new Map<string, NetworkStack>();
  const accepted: TcpConnection[] = [];
  const random = new Random(1);
  const boot = (name: string): NetworkStack => {
    const stack = new NetworkStack({
      name,
      random,
      machines: () => ['client', 'server'],
      now: () => 0,
      setTimer: () => () => undefined,
      transmit: (to, packet) => inFlight.push({ from: name, to, packet }),
    });
    const onConnection = (connection: TcpConnection) => accepted.push(connection);
    stack.listeners.add({ address: '::', port: 80, isIpv6Only: false, isShared: false, onConnection });
    stacks.set(name, stack);
    return stack;
  };
  const deliver = (): void => {
    for (const { from, to, packet } of inFlight) {
      assert.ok(inFlight.length < 100, 'the two ends answer each other for ever');
      stacks.get(to)?.receive(from, packet);
    }
    inFlight.length = 0;
  };
  const remote = { address: boot('server').address, port: 80 };
  const client = boot('client').connect('server', { address: '10.0.0.1', port: 40_000 }, remote);
  const syn = [...inFlight];
  deliver();
  return { client, accepted, inFlight, syn, boot, deliver };
}

test('a delayed duplicate SYN does not revive a connection on a restarted server', () => {
  const { client, accepted, inFlight, syn, boot, deliver } = connected();
  boot('server');
  inFlight.push(...syn);
  client.write(Uint8Array.of(1));
  client.write(Uint8Array.of(2));
  deliver();
  assert.equal(accepted.length, 1);
  assert.equal(client.error, 'ECONNRESET');
});

test('a reset that overtakes data lets the data arrive first', () => {
  const { client, accepted, inFlight, deliver } = connected();
  client.write(Uint8Array.of(1, 2, 3));
  client.reset();
  inFlight.reverse();
  deliver();
  assert.deepEqual([accepted[0]?.readableBytes, accepted[0]?.error], [3, 'ECONNRESET']);
});
