import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { listOvertakenPoints } from './choice.ts';

/**
 * Returns the default `allFaults` sample of overtaken-call fault points, for a program that sends these requests
 * sequentially.
 */
function sampleOf(requests) {
  const calls = requests.map((request) => {
    const [to, text] = request.split(' ');
    return { machine: 'app', to, text };
  });
  const runs = calls.map((call, index) => ({ point: { call }, overtakers: calls.slice(index) }));
  return listOvertakenPoints(runs)
    .slice(0, 100)
    .map(({ call, lastOvertaker }) => `${call.text} after ${lastOvertaker.text}`)
    .join('\n');
}

function transactions(count, verbsOf) {
  return Array.from({ length: count }, (_, id) => verbsOf(id).map((verb) => `${verb}/${id}`)).flat();
}

describe('the sample of overtaken calls', () => {
  it('the sampled reorderings include a delayed commit that arrives during the only transaction that aborts', () => {
    const requests = transactions(12, (id) => [
      'db begin',
      'db order',
      'db stock',
      id === 10 ? 'db abort' : 'db commit',
    ]);
    assert.match(sampleOf(requests), /^commit\/\d+ after stock\/10$/m);
  });

  it('the sampled reorderings delay a database request past other database requests, not past calls to a log server', () => {
    const logging = [...'ghijklmnop'].map((topic) => `log ${topic}`);
    const sample = sampleOf(transactions(2, () => ['db begin', 'db order', ...logging, 'db commit']));
    assert.match(sample, /^commit\/0 after order\/1$/m);
    assert.doesNotMatch(sample, /^(begin|order|commit)\S+ after [g-p]\//m);
  });
});
