/**
 * Traitors with few enough choices for the model checker in a large army. The lieutenants are interchangeable, so the
 * traitors among them are the last ones.
 */
import type { Address, NodeId } from '../../kernel/address.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import type { Nodes } from '../entry.ts';
import { isRestart, stopAt } from '../recovery.ts';
import { reportingTraffic } from '../send-order.ts';
import { Commander, Crashed, Lieutenant, type Order } from './byzantine-generals.ts';
import { armyOf } from './nodes.ts';

/**
 * Returns a subclass that, as a traitor, always says attack to the first lieutenants and retreat to the others.
 * @param isTraitor  the possibilities that the search tries
 */
export function twoFaced<C extends typeof Commander | typeof Lieutenant>(Base: C, isTraitor: readonly boolean[]): C {
  class TwoFaced extends (Base as typeof Lieutenant) {
    /** The number of lieutenants that it tells to attack. */
    attackers = 0;

    protected override betrays(): boolean {
      if (!this.choose(isTraitor)) return false;
      const { length } = this.army.lieutenants;
      this.attackers = this.choose([0, Math.floor(length / 2), length]);
      return true;
    }

    protected override lieTo(recipient: Address): Order {
      return this.army.lieutenants.indexOf(recipient) < this.attackers ? 'attack' : 'retreat';
    }
  }
  return reportingTraffic(TwoFaced, Base.name) as unknown as C;
}

const ReportingCrashed = reportingTraffic(Crashed);

/** A general that crashes stays silent, and so counts as a traitor. The messages to it still take their turn. */
function untilCrash(general: NodeDefinition): NodeDefinition {
  return stopAt(isRestart, general, () => new ReportingCrashed());
}

/** Returns an army in which m - 1 lieutenants are traitors, and so may be the commander and one more lieutenant. */
export function withTwoFacedTraitors(lieutenants: readonly NodeId[], traitorsMax: number): Nodes {
  const army = armyOf(lieutenants, traitorsMax);
  const loyalCount = lieutenants.length - traitorsMax;
  const MaybeLoyalCommander = twoFaced(Commander, [false, true]);
  const lieutenant = (name: NodeId, index: number): [NodeId, NodeDefinition] => {
    const General = twoFaced(Lieutenant, index === loyalCount ? [false, true] : [index > loyalCount]);
    return [name, untilCrash(() => new General(army))];
  };
  return {
    commander: untilCrash(() => new MaybeLoyalCommander(army)),
    ...Object.fromEntries(lieutenants.map(lieutenant)),
  };
}
