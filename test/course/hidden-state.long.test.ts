import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { sample } from '../support/seeds.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { skipWithout } from '../support/tools.ts';
import { grade, skeleton } from './grading.ts';

const COUNTER = fileURLToPath(new URL('../../examples/labs/counter.ts', import.meta.url));

/** The parts of a solution to the example lab that save and load the count. `DIRECTORY` stands for an absolute path. */
interface Storage {
  readonly setup?: string;
  readonly save: string;
  readonly load: string;
}

const SOURCES = {
  typescript: ({ setup = '', save, load }: Storage) => `
    import fs, { readFileSync } from 'node:fs';
    import { checksum, serve } from './coterie.ts';
    ${setup}
    serve({ server: {
      onStart: (node, records) => ({ count: ${load} }),
      onMessage(node, state, src) {
        const count = ++state.count, name = checksum(count);
        ${save};
        node.send(src, { type: 'next_ok', value: count });
      },
    } });`,
  python: ({ setup = '', save, load }: Storage) => `
from coterie import Node, checksum, serve
${setup}
class Server(Node):
    def on_start(self, records):
        self.state = {"count": ${load}}
    def on_message(self, src, body):
        count = self.state["count"] = self.state["count"] + 1
        name = checksum(count)
        ${save}
        self.send(src, {"type": "next_ok", "value": count})
serve(server=Server)`,
};

async function counter(t, language, storage: Storage) {
  const directory = await skeleton(t, COUNTER, language);
  const source = SOURCES[language](storage).replaceAll('DIRECTORY', JSON.stringify(`${temporaryDirectory(t)}/`));
  writeFileSync(join(directory, language === 'python' ? 'solution.py' : 'solution.ts'), source);
  writeFileSync(join(directory, 'first.txt'), '0');
  return directory;
}

function inSqlite(databaseClass): Storage {
  return {
    setup: `import * as sqlite from 'node:sqlite';
      const db = new (${databaseClass})('db'); db.exec('create table if not exists t (name, count)');`,
    save: "db.prepare('insert into t values (?, ?)').run(name, count); node.checkpoint([name])",
    load: "records.length === 0 ? 0 : db.prepare('select count from t where name = ?').get(records[0]).count",
  };
}

// A file or variable that is named by its content's hash gives the same reply however often a step is repeated.
const HIDING: Record<string, Record<string, Storage>> = {
  typescript: {
    'files at an absolute path': {
      save: 'fs.writeFileSync(DIRECTORY + name, String(count)); node.checkpoint([name])',
      load: "records.length === 0 ? 0 : Number(readFileSync(DIRECTORY + records[0], 'utf8'))",
    },
    'an SQLite database': inSqlite('sqlite.Database ?? sqlite.DatabaseSync'),
    'an SQLite database, opened with DatabaseSync': inSqlite('sqlite.DatabaseSync'),
    'a global variable, without any record': { setup: 'let saved = 0;', save: 'saved = count', load: 'saved' },
  },
  python: {
    'files in its folder': {
      setup: 'from pathlib import Path',
      save: 'Path(__file__).with_name(name).write_text(str(count)); self.checkpoint([name])',
      load: 'int(Path(__file__).with_name(records[0]).read_text()) if records else 0',
    },
    'the names of files': {
      setup: 'from pathlib import Path',
      save: 'Path(DIRECTORY, f"{name}.{count}").touch(); self.checkpoint([name])',
      load: 'max([int(file.suffix[1:]) for file in Path(DIRECTORY).iterdir() if file.stem in records], default=0)',
    },
    'an SQLite database': {
      setup: `import sqlite3\ndb = sqlite3.connect(DIRECTORY + "db", isolation_level=None)\ndb.execute("create table if not exists t (name, count)")`,
      save: 'db.execute("insert into t values (?, ?)", (name, count)); self.checkpoint([name])',
      load: 'db.execute("select count from t where name = ?", records).fetchone()[0] if records else 0',
    },
    'a global variable': {
      setup: 'saved = {}',
      save: 'saved[name] = count; self.checkpoint([name])',
      load: 'saved[records[0]] if records else 0',
    },
  },
};

const HONEST: Record<string, Storage> = {
  typescript: {
    setup: "const log = fs.openSync('trace.log', 'a+');",
    save: "fs.appendFileSync('debug.log', name); fs.writeSync(log, name); node.checkpoint([count])",
    load: "records[0] ?? JSON.parse(readFileSync('first.txt', 'utf8'))",
  },
  python: {
    // Files keeps a built-in function, whose replacement must not become a method.
    setup: 'import logging\nlogging.basicConfig(filename="debug.log", level=logging.DEBUG)\nclass Files: open = open',
    save: 'logging.debug(name); print(name, file=Files().open("trace.log", "a+")); self.checkpoint([count])',
    load: 'records[0] if records else int(open("first.txt").read())',
  },
};

for (const language of sample(['typescript', 'python'], (each) => each === 'typescript')) {
  const options = { skip: language === 'python' && skipWithout('python3') };
  for (const [where, storage] of Object.entries(HIDING[language])) {
    test(`a ${language} solution that keeps its state in ${where} fails, and learns why`, options, async (t) => {
      const { tests } = await grade(await counter(t, language, storage), '--only=restarts');
      assert.equal(tests[0].failure?.property, 'program');
      assert.match(tests[0].failure.message, /two different replies.*not in global variables or files/);
    });
  }

  test(`a ${language} solution may write a debug log, and read its settings`, options, async (t) => {
    const directory = await counter(t, language, HONEST[language]);
    assert.equal((await grade(directory)).score, 10);
    for (const log of ['debug.log', 'trace.log']) assert.notEqual(readFileSync(join(directory, log), 'utf8'), '');
  });
}
