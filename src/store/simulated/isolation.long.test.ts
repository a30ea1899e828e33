import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { hasSubscribers } from 'node:diagnostics_channel';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CALM, simulateTwice, temporaryProject, texts } from './programs.fixture.ts';
import { simulate } from './simulate.ts';

const { directory, file, trace } = temporaryProject();

function printed(path, options) {
  return simulateTwice({ ...CALM, trace }, async (cluster) => {
    await (await cluster.start('app', path, options)).exited;
    return texts(cluster, 'app').join('\n');
  });
}

function node(args) {
  const env = { NODE_OPTIONS: process.env.NODE_OPTIONS };
  return spawnSync(process.execPath, ['--conditions=coterie-source', ...args], {
    cwd: directory,
    env,
    encoding: 'utf8',
  });
}

describe('hooks and patches that a program installs in Node', () => {
  const wrap = (owner, key) => `const real = ${owner}.${key};
    Object.defineProperty(${owner}, '${key}', { configurable: true, writable: true, value(...args) { calls++; return real.apply(this, args); } })`;
  for (const [name, install, use] of [
    ['a subscriber', `dc.subscribe('x', () => calls++)`, `dc.channel('x').publish()`],
    [
      'a subscriber that leaves',
      `dc.subscribe('x', function once() { calls += dc.unsubscribe('x', once); })`,
      `dc.channel('x').publish(); calls += dc.hasSubscribers('x')`,
    ],
    [
      'a bound store',
      `dc.channel('x').bindStore(new hooks.AsyncLocalStorage(), () => calls++)`,
      `dc.channel('x').runStores({}, () => {})`,
    ],
    [
      'an async hook',
      `hooks.createHook({ init(id, type) { calls += type === 'x'; } }).enable()`,
      `new hooks.AsyncResource('x')`,
    ],
    [
      'a promise hook',
      `v8.promiseHooks.onInit((promise) => { promise.seen = (promise.seen ?? 0) + 1; })`,
      'calls += Promise.resolve().seen ?? 0',
    ],
    [
      'a promise hook that is a method of a class',
      `v8.promiseHooks.createHook(new (class { init(promise) { promise.seen = (promise.seen ?? 0) + 1; } })())`,
      'calls += Promise.resolve().seen ?? 0',
    ],
    ['a patch of a web class', wrap('AbortController.prototype', 'abort'), 'new AbortController().abort()'],
    ['a patch of crypto.subtle', wrap('crypto.subtle', 'digest'), `await crypto.subtle.digest('SHA-1', Buffer.of(1))`],
    ['a patch of an inherited method', wrap('http.Server.prototype', 'emit'), `http.createServer().emit('x')`],
    ['a patch of a static method', wrap('AbortSignal', 'any'), 'AbortSignal.any([])'],
    ['a patch of performance', wrap('performance', 'mark'), `performance.mark('x')`],
    ['a patch of Web Crypto', wrap('crypto', 'randomUUID'), 'crypto.randomUUID()'],
    [
      'a patch that a symbol marks as done',
      `const done = Symbol.for('done'); if (!fs[done]) { fs[done] = true; ${wrap('fs', 'stat')} } calls += !fs[done]`,
      `await fs.stat('.')`,
    ],
    ['a patch of fs/promises', wrap('fs', 'stat'), `await fs.stat('.')`],
    [
      'a patch after a wait',
      `await sleep(1); ${wrap('http.Agent.prototype', 'getName')}`,
      'http.globalAgent.getName({})',
    ],
  ]) {
    it(`what a program installs affects no other program: ${name}`, async () => {
      const path = file(`import dc from 'node:diagnostics_channel'; import hooks from 'node:async_hooks';
        import fs from 'node:fs/promises'; import http from 'node:http'; import { setTimeout as sleep } from 'node:timers/promises';
        import v8 from 'node:v8';
        let calls = 0;
        if (process.argv[2] !== 'plain') { ${install} }
        await sleep(10); ${use}; await sleep(10);
        console.log(Math.min(calls, ${name.includes('inherited') ? 1 : 9}));`);
      await simulateTwice({ ...CALM, trace }, async (cluster) => {
        const machines = ['one', 'plain', 'two'];
        for (const machine of machines) await cluster.start(machine, path, { args: [machine] });
        await sleep(100);
        assert.deepEqual(
          machines.flatMap((machine) => texts(cluster, machine)),
          ['1', '0', '1'],
        );
      });
      assert.ok(!hasSubscribers('x'));
    });
  }
});

it("a program's changes to Node's defaults end with the run", async () => {
  const path =
    file(`import events from 'node:events'; import stream from 'node:stream'; import { inspect } from 'node:util';
    console.log(events.captureRejections, stream.getDefaultHighWaterMark(true), inspect.defaultOptions.depth++);
    events.captureRejections = true;
    stream.setDefaultHighWaterMark(true, 1);`);
  assert.equal(await printed(path), 'false 16 2');
});

it('a program that patches a Node built-in long after its start causes a warning, and the patch is undone when it ends', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => {});
  const path = file(`import fs from 'node:fs/promises';
    for (let i = 0; i < 99; i++) await new Promise(setImmediate);
    console.log(fs.glob.name);
    fs.glob = function patched() {};`);
  assert.equal(await printed(path), 'glob');
  assert.match(warn.mock.calls[0].arguments[0], /has patched Node's "glob"/);
});

describe("a program's environment", () => {
  it("a program's time zone is its TZ or UTC, and never the host's", async (t) => {
    const { TZ } = process.env;
    t.after(() => (TZ === undefined ? delete process.env.TZ : Object.assign(process.env, { TZ })));
    process.env.TZ = 'America/New_York';
    const path = file(
      'console.log(new Date(2026, 0).getUTCHours(), new Date().getHours(), Intl.DateTimeFormat().resolvedOptions().timeZone);',
    );
    assert.equal(await printed(path), '0 0 UTC');
    assert.equal(await printed(path, { env: { TZ: 'Asia/Tokyo' } }), '15 9 Asia/Tokyo');
    assert.equal(new Date(0).getHours(), 19);
  });

  if ('Temporal' in globalThis) {
    it("a program's Temporal.Now shows virtual time", async () => {
      const path = file('console.log(String([Temporal.Now.instant(), Temporal.Now.plainTimeISO()]));');
      assert.equal(await printed(path, { env: { TZ: 'Asia/Tokyo' } }), '2026-01-01T00:00:00Z,09:00:00');
    });
  }

  it('a program can have a working directory and preloaded modules', async (t) => {
    const warn = t.mock.method(process, 'emitWarning', () => {});
    for (const name of ['a b.cjs', 'c.mjs', 'd.mjs']) file(`console.log('${name}');`, `app/${name}`);
    file('x', 'app/data/deep/x');
    file(
      `import fs from 'node:fs'; import { resolve } from 'node:path';
      console.log(resolve('.'), fs.existsSync('data'), String([fs.readFileSync('data/deep/x'), await fs.promises.readFile('data/deep/x'),
        fs.readdirSync('data', { recursive: true }), fs.globSync('data/*')]));`,
      'app/main.mjs',
    );
    const cwd = join(directory, 'app');
    const env = { NODE_OPTIONS: '--import=./c.mjs --no-addons -r "./a b.cjs"' };
    assert.equal(
      await printed('main.mjs', { cwd, env, preload: ['./d.mjs'] }),
      `a b.cjs\nc.mjs\nd.mjs\n${cwd} true x,x,deep,deep/x,data/deep`,
    );
    assert.ok(warn.mock.calls.some((call) => /ignores --no-addons in its NODE_OPTIONS/.test(call.arguments[0])));
    await assert.rejects(printed('main.mjs', { cwd: join(cwd, 'absent') }), /cwd must be a directory/);
  });

  it('an untested version of Node causes a warning', async (t) => {
    const warn = t.mock.method(process, 'emitWarning', () => {});
    const { node: value } = process.versions;
    t.after(() => Object.defineProperty(process.versions, 'node', { value }));
    Object.defineProperty(process.versions, 'node', { value: '99.0.0' });
    await simulate({ ...CALM, seeds: 2 }, async () => {});
    assert.match(warn.mock.calls.map((call) => call.arguments[0]).join('\n'), /^.*not been tested on Node 99.*$/);
  });

  it('a simulated program reports the same code coverage as a real process', () => {
    const body = `\nfunction unused() {\n  return sep;\n}\n${'sep, '.repeat(20)}sep;\nif (!sep) {\n  unused();\n}\nsep;\n`;
    file(`const { sep } = require('path');${body}`, 'covered.cjs');
    file(`import { sep } from 'path'; import './covered.cjs'; export { unused };${body}`, 'covered.mts');
    const [real, simulated] = [
      `import './covered.mts';`,
      `import { simulate } from 'coterie/testing'; await simulate(${JSON.stringify(CALM)}, ({ start }) => start('app', 'covered.mts'));`,
    ].map((source) =>
      node(['--test', '--experimental-test-coverage', '--test-coverage-include=covered.*', file(source)]).stdout.match(
        /covered\..*/g,
      ),
    );
    assert.match(String(real), /2-4 7-8.*2-4 7-8/);
    assert.deepEqual(simulated, real);
  });
});
