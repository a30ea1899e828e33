/** Runs a passing and a failing simulation, and prints their outcomes and whatever they have changed in the process. */
import { mkdtempSync, rmSync } from 'node:fs';
import { builtinModules, syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { simulate } from 'coterie/testing';
import { callCounter, SHORT } from './call-counter.js';

/** Modules that warn when they are loaded, or that change the process. */
const OMITTED = /^(_|node:|sys$|punycode$|domain$|wasi$|repl$|trace_events$)/;
const MODULES = builtinModules.filter((name) => !OMITTED.test(name));
/** Node's own records of the modules that it has loaded or found. */
const MAY_CHANGE = /^(process\.moduleLoadList|module\._cache|module\._pathCache)\./;
/** Reaches the methods of a class, and of the class that it extends. */
const DEPTH = 4;

const namespaces = await Promise.all(MODULES.map((name) => import(`node:${name}`)));
// Loading `worker_threads` has replaced `process.chdir`.
syncBuiltinESMExports();

/** Returns the objects to compare, each with a path that leads to it. */
function findObjects() {
  const paths = new Map([[globalThis, 'globalThis']]);
  for (const [index, name] of MODULES.entries()) {
    paths.set(process.getBuiltinModule(name), name).set(namespaces[index], `import(${name})`);
  }
  // Node defines many globals at their first use.
  for (const key of Object.getOwnPropertyNames(globalThis)) if (!/Storage$/.test(key)) void globalThis[key];
  for (const name of ['stdout', 'stderr']) paths.set(process[name], `process.${name}`);
  for (let depth = 1; depth < DEPTH; depth += 1) {
    for (const [object, path] of [...paths]) {
      const children = Reflect.ownKeys(object).map((key) => [String(key), descriptorOf(object, key).value]);
      for (const [key, child] of [...children, ['__proto__', Object.getPrototypeOf(object)]]) {
        if (Object(child) === child && !paths.has(child)) paths.set(child, `${path}.${key}`);
      }
    }
  }
  return paths;
}

function descriptorOf(object, key) {
  return Object.getOwnPropertyDescriptor(object, key) ?? {};
}

function snapshot(objects) {
  const state = new Map();
  for (const [object, path] of objects) {
    state.set(`${path} prototype`, Object.getPrototypeOf(object));
    for (const key of Reflect.ownKeys(object)) {
      for (const [field, value] of Object.entries(descriptorOf(object, key))) {
        state.set(`${path}.${String(key)} ${field}`, value);
      }
    }
  }
  for (const event of process.eventNames()) {
    for (const [index, listener] of process.listeners(event).entries()) {
      state.set(`listener ${index} of ${String(event)}`, listener);
    }
  }
  state.set('active resources', process.getActiveResourcesInfo().join());
  state.set('active handles', process._getActiveHandles().length);
  state.set('exit code', process.exitCode);
  state.set('captures uncaught errors', process.hasUncaughtExceptionCaptureCallback());
  return state;
}

const directory = mkdtempSync(join(tmpdir(), 'coterie-changes-'));
const objects = findObjects();
await setImmediate();
const before = snapshot(objects);

const { count } = await simulate({ ...SHORT, members: 1, seeds: 2 }, callCounter);
const failing = simulate({ ...SHORT, seed: 1, trace: join(directory, 'run.trace') }, async (cluster) => {
  await callCounter(cluster);
  await cluster.run('broken', () => new Promise(() => setTimeout(() => JSON.parse('{'), 10)));
});
const { code, cause } = await failing.catch((error) => error);
await setImmediate();

const after = snapshot(objects);
rmSync(directory, { recursive: true });
console.log(`passed: ${count > 0}\nfailed: ${code}, ${cause.cause.name}`);
for (const name of new Set([...before.keys(), ...after.keys()])) {
  if (!Object.is(before.get(name), after.get(name)) && !MAY_CHANGE.test(name)) console.log(`changed: ${name}`);
}
