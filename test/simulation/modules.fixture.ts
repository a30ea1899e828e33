/** Programs whose output must be the same in Node and in a simulation. The first file of each is its entry. */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the strings are source code
const ATTEMPT = `const attempt = async (code) => {
  try { console.log(await code()); } catch (error) { console.log(error.code ?? error.name + ': ' + error.message); }
};`;

export const PROGRAMS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'bindings are live, and local names shadow them': {
    'main.mjs': `#!/usr/bin/env node
      console.log(count)
      import Default, { count, increment, self, Box, nested, 'a b' as spaced } from './counter.mjs'
      import * as all from './counter.mjs'
      increment()
      ;[count].forEach((count) => console.log(count))
      console.log({ count }, { [count]: 1, count: 2 }, all.count, self(), self\`\`, self?.(), spaced, typeof count);
      console.log(new Box(count).value, new nested.Box(2).value, new Box, new (class extends Box {})(3).value);
      console.log(Default.name, Object.keys(all), String(all[Symbol.toStringTag]), this);
      { let count = 'block'; console.log(count); }
      (function (a = count) { console.log(a, count); if (a) { var count = 'var'; } })();
      try { throw 'caught'; } catch (count) { console.log(count); }
      for (const count of ['loop']) console.log(count);
      switch (count) { case 1: const count = 'case'; console.log(count); }
      count: for (;;) break count;
      const { a = count, count: renamed } = { count: 5 };
      console.log(a, renamed, (class count { static count = count.name; }).count, (function count() { return count.name; })());
      for (const assign of [() => { count = 1; }, () => count++, () => ({ count } = {}), () => { all.count = 1; }])
        try { assign(); } catch (error) { console.log(error.name); }`,
    'counter.mjs': `\uFEFFexport let count = 0, { nested } = { nested: {} };
      export function increment() { count += 1; }
      export function self() { return this; }
      export class Box { constructor(value) { this.value = value; } }
      nested.Box = Box;
      export { count as 'a b' };
      export default (() => {})`,
  },
  'functions are hoisted across cycles, and stars re-export': {
    'main.mjs': `import './cycle.mjs'; import * as stars from './stars.mjs'; ${ATTEMPT}
      export default function /* ( */ () { return 'hoisted'; }
      export const late = 1;
      console.log(Object.keys(stars), stars.inner.one, stars.again, stars.default.name);
      for (const name of ['ambiguous', 'missing', 'absent', 'throws', 'throws']) await attempt(() => import('./' + name + '.mjs'));`,
    'cycle.mjs': `import hoisted, { late } from './main.mjs';
      console.log(hoisted(), hoisted.name);
      try { late; } catch (error) { console.log(error.message); }`,
    'stars.mjs': `export * from './one.mjs'; export * from './two.mjs'; export * from './stars.mjs';
      export * as inner from './one.mjs'; export { one as again }; import { one } from './one.mjs'; export default class {}`,
    'one.mjs': 'export const one = 1, clash = 1; export default 1;',
    'two.mjs': "export const clash = 2; export { one } from './one.mjs';",
    'ambiguous.mjs': "import { clash } from './stars.mjs';",
    'missing.mjs': "import { three } from './one.mjs';",
    'throws.mjs': "console.log('once'); throw new RangeError('thrown');",
  },
  'a top-level await delays importers, and not siblings': {
    'main.mjs': `import './a.mjs'; import './b.mjs'; import './c.mjs'; ${ATTEMPT}
      console.log('main');
      await Promise.all([attempt(() => import('./rejected.mjs')), attempt(() => import('./rejected.mjs'))]);`,
    'a.mjs': "import './slow.mjs'; console.log('a');",
    'b.mjs': "console.log('b'); process.nextTick(console.log, 'tick'); Promise.resolve('promise').then(console.log);",
    'c.mjs': "import './slow.mjs'; console.log('c'); for await (const each of [1]); console.log('c done');",
    'slow.mjs': "import './a.mjs'; console.log('slow'); await 0; console.log('slow done');",
    'rejected.mjs': "import './rejects.mjs'; console.log('never');",
    'rejects.mjs': "await 0; throw new Error('late');",
  },
  'CommonJS has its cache, cycles and main module': {
    'main.js': `${ATTEMPT}
      exports.early = 1;
      Promise.resolve('promise').then(console.log); process.nextTick(console.log, 'tick');
      console.log(require.main === module, module.id, this === exports, require('./other'), require('./data'));
      console.log(require('./other') === require('./other.js'), module.children.length, Object.keys(require.cache).length);
      delete require.cache[require.resolve('./other')];
      require('./other');
      const Module = require('node:module'), { require: original } = Module.prototype;
      Module.prototype.require = function (id) { return id === 'virtual' ? id : original.call(this, id); };
      console.log(require('virtual'), process.getBuiltinModule('module').createRequire(__filename)('./data') === require('./data'));
      (async () => {
        for (const id of ['./absent', 'node:absent', '', 1, './waits.mjs', './whole.mjs', './cycle.mjs']) await attempt(() => require(id));
        console.log({ ...require('./detected.js') }, (await import('./detected.js')).named);
        console.log((await new Function('id', 'return import(id)')('./detected.js')).named, (await eval('import("./detected.js")')).named);
        console.log(process.mainModule === module, require('node:process') === process, require('node:console') === console);
      })();
      return;`,
    'other.js':
      "console.log('other', require('./main').early, require.main === module); module.exports = [__filename, __dirname];",
    'data.json': '\uFEFF{ "a": 1 }',
    'waits.mjs': 'await 0;',
    'whole.mjs': "const whole = 'whole'; export { whole as 'module.exports' };",
    'cycle.mjs': "import './back.cjs';",
    'back.cjs': "require('./cycle.mjs');",
    'detected.js': 'const require = 1; export const named = require; export default 2;',
  },
  'imports resolve and interoperate': {
    'main.js': `import whole, { named, starred } from 'dual/legacy'; import dual from 'dual'; import own from 'app/own';
      import data from '#data' with { type: 'json' }; import { createRequire } from 'node:module';
      import fs, { readFileSync } from 'fs'; ${ATTEMPT}
      const require = createRequire(import.meta.url);
      console.log(whole === require('dual/legacy'), named, starred, dual, require('dual'), own, data === require('#data'));
      console.log(fs === require('node:fs'), readFileSync === fs.readFileSync, Object.keys(await import('dual/legacy')));
      console.log(import.meta.url, import.meta.dirname, import.meta.filename, import.meta.main, import.meta.resolve('./absent'));
      console.log(await import('./own.js?a') === await import('./own.js'), (await import('data:text/javascript,export default 1')).default);
      for (const id of ['#data', 'dual/hidden', 'absent', './node_modules', './notes.txt', 'node:absent', 'https://a/']) await attempt(() => import(id));
      await attempt(() => import('./own.js', { with: { type: 'json' } }));
      await import('./undetected.js').catch((error) => console.log(error.message.slice(0, 32)));`,
    'package.json': JSON.stringify({
      name: 'app',
      type: 'module',
      exports: { './own': './own.js' },
      imports: { '#data': './data.json' },
    }),
    'own.js': 'export default import.meta.main;',
    'data.json': '{}',
    'notes.txt': '',
    'undetected.js': "import { hidden } from 'dual/legacy';",
    'node_modules/dual/package.json': JSON.stringify({
      exports: { '.': { import: './a.mjs', require: './b.js' }, './legacy': './legacy.js' },
    }),
    'node_modules/dual/a.mjs': "export default 'imported';",
    'node_modules/dual/b.js': "module.exports = 'required';",
    'node_modules/dual/legacy.js': "module.exports = require('./inner'); module.exports.named = 1;",
    'node_modules/dual/inner.js': "exports.starred = 2; exports['hid' + 'den'] = 3;",
  },
  'types are stripped, and stacks show the line': {
    'main.ts': `import {
        where,
        type Unused,
      } from './where.cts';
      export default
        1 as number;
      const error: Error = new Error();
      console.log(/main.ts:\\d+:\\d+/.exec(error.stack)[0], /where.cts:\\d+:\\d+/.exec(where.stack)[0]);`,
    'where.cts': 'const where: Error = new Error(); exports.where = where;',
  },
  'globals and built-in modules can be changed': {
    'main.mjs': `import os, { EOL, arch } from 'node:os'; import { syncBuiltinESMExports } from 'node:module';
      console.log('cache' in globalThis, typeof cache, global === globalThis, globalThis.global === global);
      globalThis.cache ??= []; cache.push(1); cache = [...cache, 2];
      Object.defineProperty(global, 'fixed', { value: 1 });
      const { btoa: original } = globalThis;
      globalThis.btoa = (text) => original(text) + '!';
      console.log(globalThis.cache, fixed, btoa('a'), Object.keys(globalThis).includes('cache'), globalThis.crypto === crypto);
      delete globalThis.atob;
      console.log(typeof atob, 'atob' in globalThis, Object.getOwnPropertyDescriptor(globalThis, 'fixed'));
      os.arch = () => 'patched';
      console.log(os.arch(), arch() === process.arch, EOL);
      syncBuiltinESMExports();
      console.log(arch());`,
  },
  'a package may probe TLSSocket while it loads, as a dependency of got does': {
    'main.cjs': `const { TLSSocket } = require('node:tls'), { PassThrough } = require('node:stream');
      console.log(new TLSSocket(new PassThrough())._handle._parentWrap.constructor.name);`,
  },
  'patches of shared objects do not accumulate': {
    'main.cjs': `const { log } = console, { cwd } = process, { EventEmitter } = require('node:events'), { emit } = EventEmitter.prototype;
      log(typeof implicit, typeof BigInt.prototype.toJSON, cwd.name === 'patched');
      implicit = 1;
      BigInt.prototype.toJSON = function () { return this + 'n'; };
      console.log = (...values) => log('>', ...values);
      process.cwd = function patched() { return cwd(); };
      EventEmitter.prototype.emit = function (name) { if (name === 'mine') console.log(name); return emit.apply(this, arguments); };
      setImmediate(() => {
        console.log(implicit, globalThis.implicit, JSON.stringify(1n), process.cwd.name);
        Object.assign(new EventEmitter(), { emit() {} }).emit('mine');
        new EventEmitter().emit('mine');
      });`,
  },
};
