/** Uses every call of the library, for `libraries.suite.ts`. */
import { checksum, serve } from './coterie.ts';

console.log('starting');
serve({
  probe: {
    onStart: (_node, records) => ({ notes: records.map(({ text }) => text), number: 0 }),
    onMessage(node, state, src, body) {
      if (body.type === 'note') {
        console.log(body.text);
        node.persist(body);
        node.send(src, { type: 'noted', by: node.id, notes: state.notes, sum: checksum(body.text) });
        state.notes.push(body.text);
      } else if (body.type === 'compact') {
        node.persist({ type: 'note', text: 'before' });
        node.checkpoint(state.notes.slice(0, 1).map((text) => ({ type: 'note', text })));
        node.persist({ type: 'note', text: 'after' });
      } else if (body.type === 'schedule') {
        node.setTimer('a', node.config.delayMs);
        node.setTimer('b', 0, 30);
        node.cancelTimer('c');
      } else if (body.type === 'keep') {
        state.number = body.number;
      } else {
        node.send(src, body);
        throw new Error('planted');
      }
    },
    onTimer: (_node, state, name) => void state.notes.push(name),
  },
});
