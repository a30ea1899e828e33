import type { Spec, World } from '../../kernel/spec.ts';
import { Client, Replica } from './version-vectors.ts';

/** Returns all replicas, or none while one is down and its writes cannot be seen. */
function replicasOf(world: World): Replica[] {
  const up = world.all(Replica).map(([, replica]) => replica);
  return up.filter(({ others }) => others.length === up.length - 1);
}

const valuesOf = ({ siblings }: Replica): string[] => siblings.map(({ value }) => value);

/** An acknowledged write remains until a client that has read it writes something else. */
function nothingIsLost(world: World): string | null {
  const replicas = replicasOf(world);
  if (replicas.length === 0) return null;
  const isPresent = (value: string): boolean => replicas.some((replica) => valuesOf(replica).includes(value));
  const isReplaced = (value: string): boolean =>
    replicas.some(({ accepted }) => [...accepted.values()].some((read) => read.includes(value)));
  const lost = world.all(Client).find(([, { isDone, value }]) => isDone && !isPresent(value) && !isReplaced(value));
  return lost === undefined ? null : `'${lost[1].value}' is gone, although no later write had read it`;
}

/** Siblings are concurrent: none is a duplicate of another, or was read by the client that wrote another. */
function noFalseConflict(world: World): string | null {
  const replicas = world.all(Replica);
  for (const [at, replica] of replicas) {
    const values = valuesOf(replica);
    if (new Set(values).size < values.length) return `${at} holds a value twice`;
    for (const value of values) {
      const read = replicas.find(([, { accepted }]) => accepted.has(value))?.[1].accepted.get(value);
      const replaced = read?.find((earlier) => values.includes(earlier));
      if (replaced !== undefined) return `${at} holds '${replaced}' beside '${value}', which replaced it`;
    }
  }
  return null;
}

export const spec: Spec = {
  invariants: { nothingIsLost, noFalseConflict },
  goals: {
    siblings: (world) => world.all(Replica).some(([, { siblings }]) => siblings.length > 1),
    conflictIsResolved: (world) =>
      world.all(Replica).some(([, { accepted }]) => [...accepted.values()].some((read) => read.length > 1)),
  },
  eventually: {
    theSameEverywhere: (world) => {
      const clients = world.all(Client);
      if (clients.length === 0 || clients.some(([, { isDone }]) => !isDone)) return false;
      return new Set(replicasOf(world).map((replica) => valuesOf(replica).sort().join())).size === 1;
    },
  },
};
