import { describeEvents } from './events.suite.ts';

// `events.long.test.ts` runs all events.
describeEvents(1, ['rolling restart', 'outage', 'failing caller'], [1]);
