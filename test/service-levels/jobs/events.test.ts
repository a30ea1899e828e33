import { testScenario } from './events.suite.ts';

// `events.long.test.ts` runs all events, on a sharded store too.
const SMALL = { seed: 1, topology: 'single group', instances: 2 } as const;
testScenario({ ...SMALL, event: 'losing transaction', times: 1 });
testScenario({ ...SMALL, event: 'outage', times: 1 });
testScenario({ ...SMALL, event: 'network cut', times: 2 });
