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

const GO = parseSource(
  'solution.go',
  `func (c *Client) OnMessage(node *coterie.Node, src string, message any) {
	switch m := message.(type) {
	case Get, PutOK:
		c.pending = m
	}
}
func (s *Server) OnMessage(node *coterie.Node, src string, message any) {
	if m, ok := message.(Vote); ok {
		s.count(m)
	}
}
func (r *Raft) onAppendEntries(m AppendEntries) {
}
func main() {
	coterie.Serve(coterie.Roles{"client": &Client{}, "server": &Server{}})
}
`,
);

const JAVA = parseSource(
  'lab/Solution.java',
  `public final class Solution {
  static final class Client extends Node {
    protected void onMessage(String src, Message message) {
      if (src.equals("app")) {
        pending = message;
      } else if (message instanceof Raft.Vote vote) {
        count(vote);
      }
    }
  }
  static final class Server extends Node {
    protected void onMessage(String src, Message message) {}
    private void onAppendEntries(
        String src, AppendEntries request) {}
  }
  public static void main(String[] args) {
    Coterie.serve(Map.of("client", Client.class, "server", Solution.Server.class));
  }
}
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

test('in Go and Java, a type in snake case leads to the test for its struct or class', () => {
  assert.deepEqual(linesOf(GO, 'client', message('put_ok')), [3, 4]);
  assert.deepEqual(linesOf(GO, 'server', message('put_ok')), [7, 8, 9, 10]);
  assert.deepEqual(linesOf(GO, 'server', message('vote')), [8, 9]);
  assert.deepEqual(linesOf(GO, 'server', message('append_entries')), [12]);
  assert.deepEqual(linesOf(JAVA, 'client', message('get', 'app')), [4, 5]);
  assert.deepEqual(linesOf(JAVA, 'client', message('vote')), [6, 7]);
  assert.deepEqual(linesOf(JAVA, 'server', message('vote')), [12]);
  assert.deepEqual(linesOf(JAVA, 'server', message('append_entries')), [13, 14]);
});

test('a step that throws shows the line of its stack trace', () => {
  assert.deepEqual(linesOf(PYTHON, 'server', message('x'), 'KeyError\n  File "/a/solution.py", line 13, in f'), [13]);
  assert.deepEqual(linesOf(TYPESCRIPT, 'server', message('x'), 'Error\n    at f (file:///a/solution.ts:7:9)'), [7]);
  assert.deepEqual(linesOf(GO, 'server', message('x'), 'nil map\n    at main.f (/a/solution.go:9)'), [9]);
  assert.deepEqual(linesOf(JAVA, 'server', message('x'), 'Error\n    at Solution$Client.f(Solution.java:5)'), [5]);
});

test('a Python comment may contain quotes', () => {
  assert.deepEqual(tokenize(PYTHON)[3].at(-1), { kind: 'comment', text: `# it's "sent" later` });
});
