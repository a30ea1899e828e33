import type { Spec, World } from '../../kernel/spec.ts';
import { Caller, Listener } from './transport.ts';

/** Maximum number of segments in flight. */
const WINDOW = 4;

/** Returns both ends, or null while one is down. */
function endsOf(world: World): { readonly caller: Caller; readonly listener: Listener } | null {
  const [caller, listener] = [world.all(Caller)[0]?.[1], world.all(Listener)[0]?.[1]];
  return caller === undefined || listener === undefined ? null : { caller, listener };
}

function allIsHeard(world: World): boolean {
  return world.all(Listener).some(([, { heard, expected }]) => heard.length === expected);
}

export const spec: Spec = {
  invariants: {
    /** The delivered texts are a prefix of those sent: in order, intact and at most once. */
    asSent: (world) => {
      const ends = endsOf(world);
      if (ends === null || ends.listener.heard.every((text, index) => text === ends.caller.texts[index])) return null;
      return `heard: ${ends.listener.heard.join(', ')}`;
    },
    acknowledgedIsDelivered: (world) => {
      const ends = endsOf(world);
      if (ends === null || ends.caller.connection.acknowledged <= ends.listener.heard.length) return null;
      return `${ends.caller.connection.acknowledged} texts are acknowledged, but ${ends.listener.heard.length} were delivered`;
    },
    withinWindow: (world) => {
      for (const [at, { connection }] of world.all(Caller)) {
        const inFlight = connection.sent - connection.acknowledged;
        if (inFlight < 0 || inFlight > WINDOW) return `${at} has ${inFlight} segments in flight`;
      }
      return null;
    },
  },
  steps: {
    /** Acknowledgements are cumulative, so a delayed one never moves the window back. */
    windowOnlyAdvances: (before, after) => {
      const [was, now] = [before, after].map((world) => world.all(Caller)[0]?.[1].connection.acknowledged);
      return was !== undefined && now !== undefined && now < was ? `the window moves back from ${was} to ${now}` : null;
    },
    duplicateCallIsHarmless: (before, after) => {
      const [was, now] = [before, after].map((world) => world.all(Listener)[0]?.[1].connections);
      const replaced = [...(was ?? [])].find(([caller, { number }]) => (now?.get(caller)?.number ?? number) !== number);
      return replaced === undefined ? null : `the open connection ${replaced[1].number} is replaced`;
    },
  },
  goals: {
    allIsHeard,
  },
  eventually: {
    deliveredUnlessAborted: (world) => {
      const ends = endsOf(world);
      return allIsHeard(world) || (ends !== null && (ends.caller.hasCrashed || ends.listener.life > 1));
    },
  },
};
