import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSource, tokenize } from '../source/file.ts';
import { sourceOfLabStep } from './handler.ts';

const PYTHON = parseSource(
  'solution.py',
  `class Client(Node):
    def on_message(self, src, body):
        if src == "app":
            self.call(body)  # it's "sent" later
        elif body["type"] == "vote":
            pass

class Server(Node):
    def on_message(self, src, body):
        self.on_append_entries(src, body)

    def on_append_entries(self, src, body):
        if body["type"] == "get":
            pass

serve(client=Client, server=Server)
`,
);

const TYPESCRIPT = parseSource(
  'solution.ts',
  `const replica = {
  onStart: () => ({}),
  onMessage(node, state, src, body) {
    switch (body.type) {
      case 'prepare':
      case 'accept':
        vote(state);
        break;
      case 'commit':
        break;
    }
  },
};
serve({ server: replica });
`,
);

const message = (type, from = 's2') => ({ type: 'message', from, message: { type } });
const linesOf = (file, role, event, error?) =>
  sourceOfLabStep([file], role, { at: 0, process: 's1', event, choices: [], effects: [], error })?.handler.lines;

test("a step's handler is the function or branch for its type, in the code of its role", () => {
  assert.deepEqual(linesOf(PYTHON, 'server', message('appendEntries')), [12, 13, 14]);
  assert.deepEqual(linesOf(PYTHON, 'client', message('vote')), [5, 6]);
  assert.deepEqual(linesOf(PYTHON, 'server', message('vote')), [9, 10]);
  assert.deepEqual(linesOf(PYTHON, 'client', message('get', 'app')), [3, 4]);
  assert.deepEqual(linesOf(TYPESCRIPT, 'server', message('prepare')), [5, 6, 7, 8]);
  assert.deepEqual(linesOf(TYPESCRIPT, 'server', { type: 'start' }), [2]);
  assert.equal(linesOf(TYPESCRIPT, 'server', { type: 'timer', timer: 'a(' }), undefined);
});

test('a step that throws shows the line of its stack trace', () => {
  assert.deepEqual(linesOf(PYTHON, 'server', message('x'), 'KeyError\n  File "/a/solution.py", line 13, in f'), [13]);
  assert.deepEqual(linesOf(TYPESCRIPT, 'server', message('x'), 'Error\n    at f (file:///a/solution.ts:7:9)'), [7]);
});

test('a Python comment may contain quotes', () => {
  assert.deepEqual(tokenize(PYTHON)[3].at(-1), { kind: 'comment', text: `# it's "sent" later` });
});
