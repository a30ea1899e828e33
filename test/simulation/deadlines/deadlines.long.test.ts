import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queryV6 } from '../../../src/store/sharding/formats/requests.ts';
import { decodeEnvelope } from '../../../src/store/sharding/messages.ts';
import { InstrumentedCore } from '../../../src/store/verification/scenarios/shards/instrumented.ts';
import { instrumentedNode } from '../../../src/store/verification/scenarios/shards/protocol.ts';
import { seedCount } from '../../support/seeds.ts';
import { assertDeadlinesHold, deadlineTrial } from './scenario.ts';

const SEEDS = seedCount(30, 500);
/** The search for a planted bug ends at the first seed that catches it. */
const SEARCH_SEEDS = 200;

test(`every key with a deadline expires, never early, and together with its index rows, in ${SEEDS} seeds`, () =>
  assertDeadlinesHold(SEEDS));

/** Returns a core that answers one type of query as if its deadlines were converted at another time. */
function convertingAt(type, timeOf) {
  return class extends InstrumentedCore {
    consult(query, nowMs) {
      const { state } = this;
      if (decodeEnvelope(queryV6, query)?.type === type)
        this.state = { ...state, convertedAtMs: timeOf(this.leases.replicatedMs(nowMs)) };
      const reply = super.consult(query, nowMs);
      this.state = state;
      return reply;
    }
  };
}

const BUGS = [
  [
    'deadlines that count from a time in the past',
    'notEarly',
    class extends InstrumentedCore {
      execute(command, changes, at) {
        const isWrite = command.length > 10;
        return super.execute(command, changes, isWrite ? { ...at, timeMs: Math.max(0, at.timeMs - 400) } : at);
      }
    },
  ],
  [
    'replacement leases that are too short',
    'notEarly',
    class extends InstrumentedCore {
      leasesToHandOff(nowMs) {
        return super.leasesToHandOff(nowMs + 3_000);
      }
    },
  ],
  ['rows that move with their deadlines', 'haveAllEnded', convertingAt('rows', () => undefined)],
  ['replacement leases that nobody grants', 'haveAllEnded', convertingAt('bequest', () => undefined)],
  ['pages that are converted as of different times', 'endTogether', convertingAt('rows', (timeMs) => timeMs)],
];

for (const [bug, property, machine] of BUGS) {
  test(`simulation catches ${bug}`, (t) => {
    const trial = deadlineTrial((options) => instrumentedNode({ ...options, machine }));
    for (let seed = 1; seed <= SEARCH_SEEDS; seed += 1) {
      const { failure } = trial.run(trial.plan(seed));
      if (failure?.property === property) return t.diagnostic(`seed ${seed}: ${failure.what}`);
    }
    assert.fail(`${SEARCH_SEEDS} seeds did not violate ${property}`);
  });
}
