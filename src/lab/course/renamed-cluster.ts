/**
 * Lets a test's code go on saying `s1`, `x` and `first;` while the run uses other names. The simulation, the solution, the
 * history and the trace have only the new names. Whatever passes between the test and the cluster is translated by its
 * shape, so neither a new test nor a new method of `Cluster` needs to know.
 */
import { isObject } from '../../kernel/is-object.ts';
import type { Cluster, ObservedMessage } from './cluster.ts';
import type { Renaming, Translation } from './renaming.ts';

export function renamedCluster(cluster: Cluster, renaming: Renaming): Cluster {
  const { forward, backward } = renaming;
  /** The test's view of each message, and the reverse. Translating a message's text is costly, and seldom needed. */
  const counterparts = new WeakMap<object, object>();
  const messages: ObservedMessage[] = [];

  function viewOf(message: ObservedMessage): ObservedMessage {
    let json: string | undefined;
    const view = {
      ...message,
      from: backward.text(message.from),
      to: backward.text(message.to),
      get json(): string {
        json ??= backward.text(message.json);
        return json;
      },
    };
    counterparts.set(message, view).set(view, message);
    return view;
  }

  function translate(data: unknown, how: Translation, field = ''): unknown {
    if (typeof data === 'string') return field === 'key' || field === 'value' ? how[field](data) : how.text(data);
    if (typeof data === 'function') {
      const inverse = how === forward ? backward : forward;
      return (...parameters: unknown[]) => translate(data(...parameters.map((each) => translate(each, inverse))), how);
    }
    if (Array.isArray(data)) return data.map((item) => translate(item, how));
    if (!isObject(data) || Object.getPrototypeOf(data) !== Object.prototype) return data;
    const counterpart = counterparts.get(data);
    if (counterpart !== undefined) return counterpart;
    if (how === backward && isObservedMessage(data)) return viewOf(data);
    return Object.fromEntries(Object.entries(data).map(([name, item]) => [how.text(name), translate(item, how, name)]));
  }

  return new Proxy(cluster, {
    get(_, name): unknown {
      if (name === 'messages') {
        for (const message of cluster.messages.slice(messages.length))
          messages.push(translate(message, backward) as ObservedMessage);
        return messages;
      }
      const member: unknown = Reflect.get(cluster, name);
      return translate(typeof member === 'function' ? member.bind(cluster) : member, backward);
    },
  });
}

function isObservedMessage(data: object): data is ObservedMessage {
  return 'json' in data && 'from' in data && 'to' in data && 'atMs' in data;
}
