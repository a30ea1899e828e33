import { type AnyProcess, address, type NodeId, type Spec, type World } from '../../kernel/index.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Input, type Larger, type Nodes } from '../entry.ts';
import { Client, Liar, type Message, type Order, Replica } from './pbft.ts';

export const about: About = {
  what: 'a service that is right although one of its four replicas lies',
  paper: 'Castro and Liskov, "Practical Byzantine Fault Tolerance"',
  year: 1999,
  cost: 'about 2n² messages a request',
};

const preparedIn = (world: World): readonly Order[] =>
  world.all(Replica).flatMap(([, { prepared }]) => [...prepared.values()]);

export const spec: Spec = {
  invariants: {
    /** Two quorums share an honest replica, and that says one thing only. */
    onePrepared: (world) => {
      const prepared = preparedIn(world).filter(({ view, place }) => view === 0 && place === 1);
      const texts = new Set(prepared.map(({ request }) => request.text));
      return texts.size > 1 ? `as number 1, ${[...texts].join(' and ')} are prepared` : null;
    },
    /** All honest replicas do the same in the same order. */
    oneOrder: (world) => {
      const honest = world.all(Replica).filter(([, replica]) => !(replica instanceof Liar));
      const longest = honest.toSorted(([, a], [, b]) => b.executed.length - a.executed.length)[0];
      for (const [at, { executed }] of honest) {
        const place = executed.findIndex((text, index) => longest?.[1].executed[index] !== text);
        if (place !== -1)
          return `as number ${place + 1}, ${at} executes ${executed[place]}, and ${longest?.[0]} ${longest?.[1].executed[place]}`;
      }
      return null;
    },
  },
  goals: {
    prepared: (world) => preparedIn(world).length > 0,
  },
};

export type Make = (replicas: Replica['replicas']) => AnyProcess;

/** The first of them lies, and leads at first. */
export function cluster(
  names: readonly NodeId[],
  texts: Readonly<Record<NodeId, readonly string[]>>,
  make: Make = (replicas) => new Replica(replicas),
  lie: Make = (replicas) => new Liar(replicas),
): Nodes {
  const replicas = names.map((name) => address(name));
  return {
    ...Object.fromEntries(names.map((name, at) => [name, () => (at === 0 ? lie : make)(replicas)])),
    ...Object.fromEntries(Object.entries(texts).map(([name, said]) => [name, () => new Client(replicas, said)])),
  };
}

const FOUR = ['a', 'b', 'c', 'd'];

export const nodes: Nodes = cluster(FOUR, {});

const request = (client: string, text: string): Input => ({
  to: address('a'),
  message: { type: 'request', request: { client: address(client), number: 1, text } },
});

export const inputs: readonly Input[] = [request('ann', 'tea'), request('bob', 'rum')];

/** Once enough have said something, it does not matter who else says it. */
function isObsolete(message: Message, receiver: AnyProcess): boolean {
  if (receiver instanceof Liar) return message.type !== 'request';
  if (!(receiver instanceof Replica)) return false;
  if (message.type === 'pre-prepare') return receiver.orders.has(message.place);
  return (message.type === 'prepare' || message.type === 'commit') && receiver.isDecided(message.type, message);
}

export const check: Checked = {
  obsolete: isObsolete,
  network: 'fifo',
  prune: (world: World) => preparedIn(world).length > 1,
  symmetric: [['b', 'd']],
  unordered: ['said', 'replicas'],
  budgets: { timers: 0 },
};

const answered = (world: World): boolean => {
  const clients = world.all(Client);
  return clients.length > 0 && clients.every(([, { results, texts }]) => results.length === texts.length);
};

export const larger: Larger = {
  nodes: cluster(FOUR, { ann: ['tea', 'milk', 'cake'], bob: ['rum', 'gin', 'ale'] }),
  inputs: [],
  spec: { ...spec, eventually: { answered } },
};

export const faults: readonly string[] = ALL_BUT_CRASHES;
