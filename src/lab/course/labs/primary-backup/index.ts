/** Lab 2: primary-backup replication with a view service. The handout is course/primary-backup/README.md. */
import { KEY_VALUE_VARIATION, keyValueModel } from '../../key-value.ts';
import type { Lab } from '../../lab.ts';
import { courseMaterials } from '../../workspace.ts';
import { COSTS } from './costs.ts';
import { checkReply, toFirstStep, toLabTest } from './deployment.ts';
import { FIRST_STEPS } from './first-steps.ts';
import { OLD_MESSAGE_RUNS } from './old-messages.ts';
import { RANDOM_RUNS } from './random-runs.ts';
import { realRun } from './real-run.ts';
import { SCRIPTED_RUNS } from './scripted-runs.ts';
import { SEARCHES } from './searches.ts';

export const lab: Lab = {
  name: 'primary-backup',
  summary: 'A replicated key-value store with a view service, state transfer and failover',
  ...courseMaterials('primary-backup'),
  model: keyValueModel,
  checkReply,
  maySend: (from, to) => from !== 'client' || to !== 'client',
  variation: KEY_VALUE_VARIATION,
  safetyProperties: ['views'],
  realRun,
  tests: [...SCRIPTED_RUNS, ...OLD_MESSAGE_RUNS, ...COSTS, ...RANDOM_RUNS, ...SEARCHES].map(toLabTest),
  firstSteps: FIRST_STEPS.map(toFirstStep),
};
