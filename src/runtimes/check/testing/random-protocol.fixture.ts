import { type Address, address, type NodeDefinition, type NodeId, Process, Random } from '../../../exports/kernel.ts';

type Signal = { readonly type: 'signal'; readonly kind: number };

/** The reaction of a process to one kind of event in one state. */
interface Rule {
  readonly state: number;
  readonly sends: readonly { readonly to: Address; readonly kind: number }[];
  readonly persists: boolean;
  readonly early: boolean;
  readonly setsTimer: boolean;
}

const STATES = 3;
const KINDS = 2;
/** Maximum number of events that a process reacts to per incarnation. It keeps runs finite. */
const ACTS_MAX = 3;

/** A table-driven process. Some rules persist the state, and a restart recovers the last persisted state. */
class Automaton extends Process<Signal, 'timer', number> {
  state = 0;
  acts = 0;
  readonly rules: readonly (readonly (Rule | null)[])[];

  constructor(rules: readonly (readonly (Rule | null)[])[]) {
    super();
    this.rules = rules;
  }

  override onRecord(state: number): void {
    this.state = state;
  }

  override onStart(): void {
    this.follow(KINDS);
  }

  override onMessage(_from: Address, { kind }: Signal): void {
    this.follow(kind);
  }

  override onTimer(): void {
    this.follow(KINDS);
  }

  private follow(event: number): void {
    const rule = this.rules[this.state]?.[event];
    if (!rule || this.acts >= ACTS_MAX) return;
    this.acts += 1;
    this.state = rule.state;
    if (rule.persists) this.persist(rule.state);
    for (const { to, kind } of rule.sends) this.send(to, { type: 'signal', kind }, { early: rule.early });
    if (rule.setsTimer) this.setTimer('timer', 10);
  }
}

/** Creates nodes whose rule tables are generated from a seed. */
export function randomProtocol(seed: number, names: readonly NodeId[]): Map<NodeId, NodeDefinition> {
  const random = new Random(seed);
  return new Map(
    names.map((node) => {
      const rules = drawRules(random, names);
      return [node, () => new Map([['', new Automaton(rules)]])];
    }),
  );
}

/** Generates a rule table. A null rule ignores the event. */
function drawRules(random: Random, names: readonly NodeId[]): (Rule | null)[][] {
  const draw = (): Rule => ({
    state: random.integer(STATES),
    sends: Array.from({ length: random.integer(3) }, () => ({
      to: address(random.pick(names)),
      kind: random.integer(KINDS),
    })),
    persists: random.chance(0.6),
    early: random.chance(0.6),
    setsTimer: random.chance(0.2),
  });
  return Array.from({ length: STATES }, () =>
    Array.from({ length: KINDS + 1 }, () => (random.chance(0.3) ? null : draw())),
  );
}
