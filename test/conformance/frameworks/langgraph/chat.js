/** A chat whose model only counts the messages. */
import { createHash } from 'node:crypto';
import { AIMessage, HumanMessage } from '@langchain/core/messages';
import { MessagesAnnotation, START, StateGraph } from '@langchain/langgraph';
import { CoterieSaver } from '../examples/langgraph/checkpointer.ts';

export function createChat(store) {
  return new StateGraph(MessagesAnnotation)
    .addNode('model', ({ messages }) => ({ messages: [new AIMessage(`seen ${messages.length}`)] }))
    .addEdge(START, 'model')
    .compile({ checkpointer: new CoterieSaver(store) });
}

export function inThread(id) {
  return { configurable: { thread_id: id } };
}

/** The same seed gives the same picture, in which no part repeats. */
export function picture(seed, bytes) {
  const data = createHash('shake256', { outputLength: (bytes * 3) / 4 })
    .update(`${seed}`)
    .digest('base64');
  return new HumanMessage({ content: [{ type: 'image_url', image_url: { url: `data:image/png;base64,${data}` } }] });
}

/** Returns a store that awaits `before` ahead of each write of chunks or of a record. Only those have a condition. */
export function intercepted(store, before) {
  return new Proxy(store, {
    get(target, name) {
      if (name === 'namespace') return (prefix) => intercepted(target.namespace(prefix), before);
      if (name !== 'transact') return target[name].bind(target);
      return async (body, options) => {
        if (options?.if !== undefined) await before();
        return target.transact(body, options);
      };
    },
  });
}
