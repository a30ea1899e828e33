import type { Invariant, Spec, World } from '../../kernel/spec.ts';
import { timeoutsOfAtLeast } from '../node-spec.ts';
import { Commander, Lieutenant, type Order } from './byzantine-generals.ts';

function loyal<G extends Commander | Lieutenant>(generals: readonly (readonly [unknown, G])[]): G[] {
  return generals.map(([, general]) => general).filter(({ isTraitor }) => !isTraitor);
}

/** How many more generals may fail. Those who have crashed count as traitors. */
function failuresLeft(world: World): number {
  const generals = [...loyal(world.all(Commander)), ...loyal(world.all(Lieutenant))];
  const army = generals[0]?.army;
  return army === undefined ? -1 : army.traitorsMax - (army.lieutenants.length + 1 - generals.length);
}

/** With more than m traitors, the algorithm promises nothing. */
export function areTooMany(world: World): boolean {
  return failuresLeft(world) < 0;
}

function decisions(world: World): readonly Order[] {
  return areTooMany(world) ? [] : loyal(world.all(Lieutenant)).flatMap(({ decision }) => decision ?? []);
}

function loyalDecide(world: World): boolean {
  return loyal(world.all(Lieutenant)).every(({ decision }) => decision !== null);
}

/** The assumed bound on the delay of a message. */
const ROUND_MS = 50;

/** A missing order can be detected only after all m + 1 rounds. */
export const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(Lieutenant, ({ army }) => ({
  deadline: (army.traitorsMax + 1) * ROUND_MS,
}));

export const spec: Spec = {
  invariants: {
    /** IC1: all loyal lieutenants obey the same order. */
    allDoTheSame: (world) => (new Set(decisions(world)).size > 1 ? 'some attack, and some retreat' : null),
    /** IC2: if the commander is loyal, every loyal lieutenant obeys the commander's order. */
    aLoyalCommanderIsObeyed: (world) => {
      const [commander] = loyal(world.all(Commander));
      if (commander === undefined) return null;
      const other = decisions(world).find((decision) => decision !== commander.order);
      return other === undefined ? null : `the order is ${commander.order}, and a loyal lieutenant decides to ${other}`;
    },
    timeoutsAreLongEnough,
  },
  goals: {
    allDecide: (world) => !areTooMany(world) && loyalDecide(world),
    decisionDespiteTraitor: (world) =>
      decisions(world).length > 0 &&
      [...world.all(Commander), ...world.all(Lieutenant)].some(([, each]) => each.isTraitor),
  },
  eventually: { loyalDecide },
};

/** Goals that are too rare for a few random runs. */
export const exhaustiveGoals: Spec['goals'] = {
  ...spec.goals,
  attackDespiteMostTraitors: (world) => failuresLeft(world) === 0 && decisions(world).includes('attack'),
  decisionDespiteTraitorousCommander: (world) =>
    loyal(world.all(Commander)).length === 0 && decisions(world).length > 0,
};

/** OM(m) has m + 1 rounds. Only a forged path is longer. */
export const relaysEndAfterLastRound: Invariant = (world) => {
  for (const [at, { heard, army }] of world.all(Lieutenant)) {
    const path = [...heard.keys()].find((each) => each.split(' ').length > army.traitorsMax + 1);
    if (path !== undefined) return `${at} receives an order that went through ${path}`;
  }
  return null;
};
