import { nodeOf } from '../../../kernel/address.ts';
import { print } from '../../../kernel/data/print.ts';
import { Random } from '../../../kernel/random.ts';
import { DeclarationError } from '../declaration-error.ts';
import { type Action, changesNothing, describeAction } from './action.ts';
import { describeStep } from './describe-step.ts';
import type { WorldState } from './layout.ts';
import type { SystemOptions } from './options.ts';
import type { TransitionCache } from './transition-cache.ts';

/** The next-state relation of the model. */
interface Steps {
  readonly actions: (state: WorldState) => readonly Action[];
  readonly next: (state: WorldState, action: Action) => WorldState | null;
}

const ALWAYS_VERIFIED_COUNT = 300;
const VERIFIED_ONE_IN = 2_000;
const VERIFICATION_STEPS = 30;

/**
 * A state-space reduction that removes messages which the model declares `obsolete`. States that differ only in such
 * messages become one state.
 *
 * The reduction is sound only if an obsolete message has no effect on its receiver, now or in any later state. The
 * first condition is checked for every message. The second is spot-checked along random runs that include crashes. A
 * failed check throws `DeclarationError`.
 */
export class ObsoleteMessages {
  readonly #cache: TransitionCache;
  readonly #isObsolete: NonNullable<SystemOptions['obsolete']>;
  readonly #steps: Steps;
  readonly #random = new Random('obsolete');
  /** Cached result of `obsolete`, indexed by message id and then by the id of the receiver's state. */
  readonly #known: boolean[][] = [];
  #found = 0;
  #isVerifying = false;

  constructor(cache: TransitionCache, isObsolete: NonNullable<SystemOptions['obsolete']>, steps: Steps) {
    this.#cache = cache;
    this.#isObsolete = isObsolete;
    this.#steps = steps;
  }

  /** Whether the message is declared obsolete in this state. */
  has(state: WorldState, message: number): boolean {
    const receiver = state[this.#cache.targetOf(message)] as number;
    const known = this.#known[message] ?? [];
    this.#known[message] = known;
    known[receiver] ??= this.#find(state, message);
    return known[receiver];
  }

  /**
   * Spot-checks that a message removed as obsolete stays without effect: follows a random run from `state`, and throws
   * if the receiver would react to the message along the way. Only a sample of the calls do this check.
   */
  verify(state: WorldState, message: number): void {
    if (this.#isVerifying) return;
    this.#found += 1;
    if (this.#found > ALWAYS_VERIFIED_COUNT && this.#found % VERIFIED_ONE_IN !== 0) return;
    this.#isVerifying = true;
    const taken: string[] = [];
    let at = state;
    while (taken.length < VERIFICATION_STEPS) {
      const actions = this.#steps.actions(at).filter(({ type }) => type !== 'failure');
      if (actions.length === 0) break;
      const action = this.#random.pick(actions);
      taken.push(describeAction(action));
      at = this.#steps.next(at, action) ?? at;
      this.#check(at, message, taken);
    }
    this.#isVerifying = false;
  }

  #find(state: WorldState, message: number): boolean {
    const { to, message: contents } = this.#cache.messages.get(message);
    const index = this.#cache.targetOf(message);
    const receiver = this.#cache.processesOf(index, state[index] as number).find(([at]) => at === to)?.[1];
    if (receiver === undefined || !this.#isObsolete(contents, receiver)) return false;
    this.#check(state, message, []);
    return true;
  }

  #check(state: WorldState, message: number, taken: readonly string[]): void {
    const index = this.#cache.targetOf(message);
    const deliveries = this.#cache.deliveriesOf(index, state[index] as number, message);
    const effective = deliveries.find((action) => !('transition' in action) || !changesNothing(action.transition));
    if (effective === undefined) return;
    const { from, to, message: contents } = this.#cache.messages.get(message);
    const [effect = 'it throws'] = describeStep(this.#cache, state, effective);
    const after = taken.length === 0 ? '' : `, after ${taken.filter(isAt(nodeOf(to))).join(', ')}`;
    throw new DeclarationError(
      `'obsolete' declares that ${to} will always ignore ${print(contents)} from ${from}, but the message has an effect${after}: ${effect}`,
    );
  }
}

/** Returns a filter for the step descriptions that concern the given node. */
function isAt(node: string): (description: string) => boolean {
  return (description) => description.startsWith(node) || description.endsWith(` at ${node}`);
}
