/** One request at a time, and one fault. A protocol need not have a leader, so no step checks an election alone. */
import { reboot } from '../../adversary.ts';
import { kv } from '../../key-value.ts';
import type { Lab } from '../../lab.ts';
import { nodesWith, perform, THREE, trioFrom, warmUp } from './steps.ts';

const nodes = nodesWith(THREE);

export const firstSteps: NonNullable<Lab['firstSteps']> = [
  {
    name: 'first-reply',
    description: 'One client puts one value, with three servers and no faults.',
    nodes,
    run: (cluster) => perform(cluster, 'c1', kv.put('x', 'a')),
  },
  {
    name: 'put-and-get',
    description: 'One client puts a value, and another gets it.',
    nodes,
    run(cluster) {
      perform(cluster, 'c1', kv.put('x', 'a'));
      perform(cluster, 'c2', kv.get('x'));
    },
  },
  {
    name: 'follower-crashes',
    description: 'A server that did not propose the last write crashes. The other two go on.',
    nodes,
    run(cluster) {
      const [, follower] = trioFrom(cluster, warmUp(cluster, THREE));
      cluster.crash(follower);
      perform(cluster, 'c1', kv.get('y'));
    },
  },
  {
    name: 'leader-crashes',
    description: 'The server that proposed the last write crashes. The other two have that write, and go on.',
    nodes,
    run(cluster) {
      cluster.crash(warmUp(cluster, THREE));
      perform(cluster, 'c1', kv.get('y'));
    },
  },
  {
    name: 'first-restart',
    description: 'All servers restart after a put, and still have its value.',
    nodes,
    run(cluster) {
      perform(cluster, 'c1', kv.put('x', 'a'));
      reboot(cluster, ...THREE);
      perform(cluster, 'c1', kv.get('x'));
    },
  },
];
