/** What LangGraph's own suites leave out: real graphs, size and crashes. */
import { join } from 'node:path';
import { Annotation, Command, interrupt, Send, START, StateGraph } from '@langchain/langgraph';
import { emptyCheckpoint } from '@langchain/langgraph-checkpoint';
import { expect, test } from 'vitest';
import { Subprocess } from '../../../../test/support/subprocess.ts';
import { IS_SERVER, startBackend } from '../backend.js';
import { CoterieSaver } from '../examples/langgraph/checkpointer.ts';
import { testReadme } from '../readme.js';
import { createChat, inThread, intercepted, picture } from './chat.js';

const { store: root, endpoint } = await startBackend();
const newStore = () => root.namespace(`${crypto.randomUUID()}/`);
const contents = ({ values }) => values.messages.map(({ content }) => content);
const List = Annotation.Root({ items: Annotation({ reducer: (a, b) => a.concat(b), default: () => [] }) });

async function storedBytes(store) {
  let bytes = 0;
  for await (const { key, value } of store.range({ prefix: '' })) bytes += key.length + value.length;
  return bytes;
}

test('a chat of 10 MB goes on, and a further message does not store it again', async () => {
  const store = newStore();
  const thread = inThread('pictures');
  const pictures = [1, 1, 1, 3, 4].map((megabytes, seed) => picture(seed, megabytes * 1_000_000));
  for (const message of pictures) await createChat(store).invoke({ messages: [message] }, thread);
  const before = await storedBytes(store);
  await createChat(store).invoke({ messages: ['and now?'] }, thread);

  const expected = pictures.flatMap(({ content }, turn) => [content, `seen ${2 * turn + 1}`]);
  expect(contents(await createChat(store).getState(thread))).toEqual([...expected, 'and now?', 'seen 11']);
  expect((await storedBytes(store)) - before).toBeLessThan(500_000);
  await new CoterieSaver(store).deleteThread('pictures');
  expect(await storedBytes(store)).toBe(0);
});

test('whichever write is the last before a crash, the chat has whole messages, and goes on', async () => {
  const message = picture(1, 1_600_000);
  const whole = ['hello', 'seen 1', message.content, 'seen 3'];
  const lengths = new Set();
  for (let allowed = 0, hasCrashed = true; hasCrashed; allowed += 1) {
    const [store, thread] = [newStore(), inThread('crash')];
    await createChat(store).invoke({ messages: ['hello'] }, thread);
    let writes = 0;
    const crashing = intercepted(store, () => {
      writes += 1;
      if (writes > allowed) throw new Error('crashed');
    });
    hasCrashed = await createChat(crashing)
      .invoke({ messages: [message] }, thread)
      .then(
        () => false,
        (error) => /crashed/.test(error.message) || Promise.reject(error),
      );

    const chat = createChat(store);
    const found = contents(await chat.getState(thread));
    lengths.add(found.length);
    for await (const state of chat.getStateHistory(thread))
      expect(contents(state)).toEqual(whole.slice(0, contents(state).length));
    expect(found).toEqual(whole.slice(0, found.length));
    expect((await chat.invoke({ messages: ['again'] }, thread)).messages.at(-2).content).toBe('again');
    await store.clear();
  }
  expect([...lengths]).toEqual(expect.arrayContaining([2, 4]));
});

test.runIf(IS_SERVER)('a process that is killed between chunks leaves the last checkpoint as it was', async () => {
  const [chat, thread] = [createChat(root), inThread('killed')];
  await chat.invoke({ messages: ['hello'] }, thread);
  const before = await chat.getState(thread);
  const options = { execArgv: ['--conditions=coterie-source'] };
  await using writer = new Subprocess('writer').fork(join(import.meta.dirname, 'crash.js'), [endpoint], options);
  await writer.ended;
  expect(writer.child.signalCode, writer.complaints).toBe('SIGKILL');

  expect(await storedBytes(root.namespace('langgraph/'))).toBeGreaterThan(2_000_000);
  expect(await chat.getState(thread)).toEqual(before);
  await chat.checkpointer.deleteThread('killed');
  expect(await storedBytes(root.namespace('langgraph/'))).toBe(0);
});

test('a thread that is deleted between chunks gets no checkpoint with missing chunks', async () => {
  const store = newStore();
  let writes = 0;
  const racing = intercepted(store, async () => {
    writes += 1;
    if (writes === 2) await new CoterieSaver(store).deleteThread('gone');
  });
  const saving = createChat(racing).updateState(inThread('gone'), { messages: [picture(1, 3_000_000)] }, 'model');
  await expect(saving).rejects.toThrow('the thread "gone" was deleted while it was being saved');
  expect(await storedBytes(store)).toBe(0);
});

test('the branches of a thread keep their own values, and so does a copy of a checkpoint', async () => {
  const [chat, thread] = [createChat(newStore()), inThread('branches')];
  await chat.invoke({ messages: ['hello'] }, thread);
  const { config } = await chat.getState(thread);
  const left = await chat.updateState(config, { messages: ['left'] }, 'model');
  const right = await chat.updateState(config, { messages: ['right'] }, 'model');
  const copy = await chat.updateState(left, null, '__copy__');
  const states = await Promise.all([left, right, copy].map((branch) => chat.getState(branch)));
  expect(states.map((state) => contents(state).at(-1))).toEqual(['left', 'right', 'left']);
});

test.for(['sync', 'async', 'exit'])('an interrupt in a subgraph resumes, with durability %s', async (durability) => {
  const store = newStore();
  const ask = () => ({ items: [interrupt('first?'), interrupt('second?')] });
  const inner = new StateGraph(List).addNode('ask', ask).addEdge(START, 'ask').compile();
  const outer = new StateGraph(List).addNode('inner', inner).addEdge(START, 'inner');
  const invoke = (input) =>
    outer.compile({ checkpointer: new CoterieSaver(store) }).invoke(input, { ...inThread('ask'), durability });
  expect((await invoke({ items: [] })).__interrupt__[0].value).toBe('first?');
  expect((await invoke(new Command({ resume: 'a' }))).__interrupt__[0].value).toBe('second?');
  expect(await invoke(new Command({ resume: 'b' }))).toEqual({ items: ['a', 'b'] });
});

test('a step can have more tasks and writes than a request has operations', async () => {
  const numbers = Array.from({ length: 200 }, (_, number) => number);
  const graph = new StateGraph(List)
    .addNode('echo', ({ number }) => ({ items: [number] }))
    .addConditionalEdges(START, () => numbers.map((number) => new Send('echo', { number })))
    .compile({ checkpointer: new CoterieSaver(newStore()) });
  await graph.invoke({ items: [] }, inThread('wide'));
  expect((await graph.getState(inThread('wide'))).values.items.toSorted((a, b) => a - b)).toEqual(numbers);
});

test('threads with similar ids stay apart, and a missing id is refused', async () => {
  const saver = new CoterieSaver(newStore());
  const save = (id, bytes) => {
    const checkpoint = { ...emptyCheckpoint(), channel_values: { bytes } };
    return saver.put(inThread(id), checkpoint, { source: 'input', step: 0, parents: {} }, { bytes: 1 });
  };
  const ids = ['a', 'a/', 'a/b', 'a%2Fb', 'ab', '__proto__', 7];
  for (const [at, id] of ids.entries()) await save(id, new Uint8Array(at));
  await saver.deleteThread('a');
  const found = await Promise.all(ids.map(async (id) => (await saver.get(inThread(id)))?.channel_values.bytes));
  expect(found).toEqual(ids.map((_, at) => (at === 0 ? undefined : new Uint8Array(at))));
  for (const id of [undefined, null, '', {}]) {
    await expect(save(id, null)).rejects.toThrow('thread_id must be a non-empty string or a number');
    await expect(saver.deleteThread(id)).rejects.toThrow('thread_id must be a non-empty string or a number');
  }
});

testReadme('langgraph');
