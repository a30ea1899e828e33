/** The course's first lab, with one more test and a cap on the grade of a solution that is not linearizable. */
import { kv, type Lab, type LabTest, rpcLab } from 'coterie/course';

const lostReply: LabTest = {
  name: 'lost-reply',
  description: 'The replies to an append are lost for a second. It must take effect once.',
  points: 10,
  nodes: { server: { role: 'server' }, c1: { role: 'client', server: 'server' } },
  run(cluster) {
    cluster.cut([['server', 'c1']]);
    cluster.begin('c1', kv.append('x', 'once;'));
    cluster.runFor(1_000);
    cluster.heal();
    cluster.perform('c1', kv.get('x'), 2_000);
  },
};

export const lab: Lab = { ...rpcLab, name: 'extended-rpc', safetyCap: 50, tests: [...rpcLab.tests, lostReply] };
