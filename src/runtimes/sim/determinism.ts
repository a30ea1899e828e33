import { clone } from '../../kernel/data/clone.ts';
import { guarded, installTraps } from '../../kernel/determinism/guard.ts';
import { handlerOf } from '../../kernel/determinism/handler.ts';
import { kindOfEvent, type RepeatableStep, StepRepeater } from '../../kernel/determinism/repeat.ts';
import {
  type AnyProcess,
  type Boot,
  type Effect,
  type Event,
  type NodeDefinition,
  type StepContext,
  step,
} from '../../kernel/process.ts';
import { Random } from '../../kernel/random.ts';
import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import type { SimulationOptions } from './options.ts';

/** After the first step of each kind, one in this many is repeated. The seed decides which. */
const REPEAT_INTERVAL = 64;
/** Trapping Node.js's modules is slow, so a simulation that is advanced in many small calls does so only at first. */
const RUNS_WITH_MODULE_TRAPS = 8;

/** Runs the protocol code of one simulation, and throws a `NondeterminismError` if that code is not deterministic. */
export class DeterminismCheck {
  readonly #isEnabled: boolean;
  readonly #repeater: StepRepeater | null;
  #runs = 0;

  constructor({ seed, checkDeterminism = true, repeatSteps = false }: SimulationOptions) {
    const sampling = { first: 1, every: REPEAT_INTERVAL, offset: seed % REPEAT_INTERVAL };
    this.#isEnabled = checkDeterminism;
    this.#repeater = checkDeterminism && repeatSteps ? new StepRepeater(sampling) : null;
  }

  /** Wraps one call of `Simulation.run`. */
  during<T>(run: () => T): T {
    if (!this.#isEnabled) return run();
    this.#runs += 1;
    const restore = installTraps(this.#runs <= RUNS_WITH_MODULE_TRAPS);
    try {
      const result = run();
      guarded(() => this.#repeater?.repeatEarlier());
      return result;
    } finally {
      restore();
    }
  }

  call<T>(code: () => T): T {
    return this.#isEnabled ? guarded(code) : code();
  }

  step(process: AnyProcess, event: Event, context: StepContext): Effect[] {
    if (!this.#isEnabled) return step(process, event, context);
    return guarded(() => {
      const repeater = this.#repeater;
      repeater?.sample(`${process.constructor?.name} ${kindOfEvent(event)}`, () => repeatable(process, event, context));
      return step(process, event, context);
    });
  }

  /** Returns a definition that checks the given one, and so the constructors of its processes. */
  definition(definition: NodeDefinition): NodeDefinition {
    const { spawn, relays } = definition;
    const create = (boot: Boot): ReturnType<NodeDefinition> =>
      this.call(() => {
        this.#repeater?.sample(`boot ${boot.node}`, () => repeatableBoot(definition, boot));
        return definition(boot);
      });
    const checkedSpawn: NodeDefinition['spawn'] = spawn && ((...given) => this.call(() => spawn(...given)));
    return Object.assign(create, { spawn: checkedSpawn, relays });
  }
}

/** The repetitions run on copies and make their own choices, so the simulation is the same with and without them. */
function repeatable(original: AnyProcess, originalEvent: Event, { self, now }: StepContext): RepeatableStep {
  const before = clone({ process: original, event: originalEvent });
  return {
    execute: () => {
      const { process, event } = clone(before);
      const random = new Random(now);
      const effects = step(process, event, { self, now, choose: (count) => random.integer(count) });
      return { this: process, effects };
    },
    culprit: () => handlerOf(before.process, before.event),
  };
}

function repeatableBoot(definition: NodeDefinition, { node, life }: Boot): RepeatableStep {
  return {
    execute: () => definition({ node, life, storage: () => new MemoryStorage() }),
    culprit: () => ({ name: `the definition of node '${node}'`, origin: null }),
  };
}
