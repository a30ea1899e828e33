import { testScenario } from './events.suite.ts';

// `events.long.test.ts` runs all events, on a sharded store too.
const SMALL = { seed: 1, topology: 'single group', instances: 2 } as const;
testScenario({ ...SMALL, event: 'losing transaction', times: 1 });
testScenario({ ...SMALL, event: 'outage', times: 1 });
testScenario({ ...SMALL, event: 'network cut', times: 2 });
// With this seed, the worker's check of its claimed jobs is answered only after its lease has expired.
testScenario({ ...SMALL, seed: 27, instances: 1, event: 'network cut', times: 2 });
