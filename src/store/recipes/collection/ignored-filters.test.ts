import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';
import { take } from '../../client/kv/take.fixture.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';

const store = await open(':memory:');
after(() => store.close());
const Note = z.object({ author: z.string(), tags: z.array(z.string()).default(['new']) });
const notes = store.collection('notes/', Note);
for (const author of ['ada', 'bob']) await store.put(`notes/${author}`, JSON.stringify({ author, stripped: 1 }));

const CALLS = {
  list: (query, count) => take(notes.list(query), count),
  'list in a transaction': (query, count) => store.transact((tx) => take(notes.in(tx).list(query), count)),
  'an initial watch': (query, count) => take(notes.watch({ initial: true, ...query }), count),
  'a watch of events': (query, count) => take(notes.watch({ revision: 1, ...query }), count),
};

for (const [name, call] of Object.entries(CALLS)) {
  test(`${name} refuses an unknown option before it returns an entry that contradicts it`, async (t) => {
    collectWarnings(t);
    await assert.rejects(call({ author: 'ada' }, 2), { code: 'invalidArgument', message: /no option "author"/ });
    for (const query of [{ author: 'bob' }, { author: null }, { author: '' }, { tags: [] }])
      await assert.rejects(call(query, 1), { code: 'invalidArgument' });
    assert.equal((await call({ author: 'ada', prefix: 'ada' }, 1)).length, 1);
    for (const query of [{ author: undefined }, { tags: ['new'] }, { stripped: 2 }, { valueOf: 1 }])
      assert.equal((await call(query, 2)).length, 2);
  });
}

test('a watch does not return such an entry as the previous one either', async (t) => {
  collectWarnings(t);
  const { revision } = await store.delete('notes/bob');
  await assert.rejects(take(notes.watch({ revision, previous: true, author: 'ada' }), 1), /no option "author"/);
});
