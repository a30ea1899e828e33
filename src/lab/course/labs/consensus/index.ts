/** Lab 3: a key-value store on a replicated log. The handout is course/consensus/README.md. */
import { checkKeyValueReply, KEY_VALUE_VARIATION, keyValueModel } from '../../key-value.ts';
import type { Lab } from '../../lab.ts';
import { courseMaterials } from '../../workspace.ts';
import { availabilityTests } from './availability.ts';
import { checkpointTests } from './checkpoints.ts';
import { electionTests } from './elections.ts';
import { explorationTests } from './exploration.ts';
import { firstSteps } from './first-steps.ts';
import { oldMessageTests } from './old-messages.ts';
import { realRun } from './real-run.ts';
import { recoveryTests } from './recovery.ts';
import { truncationTests } from './truncation.ts';

export const lab: Lab = {
  name: 'consensus',
  summary: 'A key-value store on a replicated log, with Paxos, Raft or any other consensus protocol',
  ...courseMaterials('consensus'),
  model: keyValueModel,
  checkReply: checkKeyValueReply,
  maySend: (from, to) => from === 'server' || to === 'server',
  variation: KEY_VALUE_VARIATION,
  safetyProperties: ['majority'],
  realRun,
  tests: [
    ...availabilityTests,
    ...recoveryTests,
    ...truncationTests,
    ...oldMessageTests,
    ...checkpointTests,
    ...electionTests,
    ...explorationTests,
  ],
  firstSteps,
};
