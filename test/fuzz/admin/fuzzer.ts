import { inspect } from 'node:util';
import { Random } from '../../../src/exports/kernel.ts';
import { enableSharding } from '../../../src/store/server/served.fixture.ts';
import { TestClient } from '../../../src/store/server/transport/grpc/test-client.fixture.ts';
import { DurableCluster } from './cluster.ts';
import { type Context, REQUESTS } from './requests.ts';
import { DOMAINS, NAMES, USABLE_NAMES } from './values.ts';

const INTERNAL = 13;

/**
 * Sends well-formed but odd administrative requests to a cluster of three, which is sharded if the seed is even. Throws
 * unless every member survives them, serves, restarts and serves again. The seed fixes the random draws, not the timing.
 *
 * @returns the outcome of each gRPC call, such as `MemberAdd: status 3`
 */
export async function fuzzAdministration(seed: number, steps: number): Promise<string[]> {
  const random = new Random(`admin ${seed}`);
  const founders = ['a', ...random.shuffle([...USABLE_NAMES]).slice(0, 2)];
  await using cluster = await DurableCluster.start(new Map(founders.map((name) => [name, random.pick(DOMAINS)])));
  if (seed % 2 === 0) await enableSharding(cluster.running, random.chance(0.7) ? ['m'] : 2);
  const outcomes: string[] = [];
  const history: string[] = [];
  const call: Context['call'] = async (method, request, options) => {
    const name = method.path.slice(method.path.lastIndexOf('/') + 1);
    const { address } = random.chance(0.5) ? cluster.first : random.pick(cluster.running);
    using client = new TestClient(address);
    history.push(`${name} ${inspect(request, { breakLength: Infinity, depth: 1, maxStringLength: 120 })}`);
    try {
      const response = await client.call(method, request, options);
      outcomes.push(`${name}: status 0`);
      return response;
    } catch (error) {
      if (!(error instanceof Error && 'details' in error && 'code' in error) || error.code === INTERNAL) throw error;
      outcomes.push(`${name}: status ${error.code}`);
      history.push(`  ${String(error.details).slice(0, 160)}`);
      return null;
    }
  };
  const context = { random, cluster, call, accountNames: random.shuffle([...NAMES]).slice(0, 4) };
  try {
    for (let step = 0; step < steps; step += 1) {
      await random.pick(REQUESTS)(context);
      cluster.assertSurvives();
    }
    await cluster.assertServes();
    await cluster.restart();
    await cluster.assertServes();
  } catch (cause) {
    throw new Error(`seed ${seed} fails after these calls:\n${history.join('\n')}`, { cause });
  }
  return outcomes;
}
