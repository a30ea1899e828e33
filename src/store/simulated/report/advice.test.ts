// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CALM, temporaryProject } from '../programs.fixture.ts';
import { simulate } from '../simulate.ts';

const { file, trace } = temporaryProject();
const server = file(`import { createServer } from 'node:http';
  createServer((request, response) => setTimeout(() => response.end(), 100)).listen(80, process.env.HOST);`);

async function reportOf(test, options = {}) {
  const error = await simulate({ ...CALM, trace, ...options }, test).catch((thrown) => thrown);
  assert.equal(error?.code, 'simulationFailed');
  return error.message;
}

it('a report says whether identical requests overlapped', async () => {
  const twoRequests = (gapMs) => async (cluster) => {
    await cluster.start('app', server, { port: 80 });
    await Promise.all([0, gapMs].map((delayMs) => sleep(delayMs).then(() => fetch('http://app/'))));
    assert.fail();
  };
  assert.match(await reportOf(twoRequests(50)), /from observer: GET \/ → 200 \(2 times, overlapping\)/);
  assert.match(await reportOf(twoRequests(500)), /from observer: GET \/ → 200 \(2 times\)/);
});

it('a report gives the time at which the shrunk run fails', async () => {
  const faults = [{ type: 'pause', atMs: 50, forMs: 5_000, nodes: ['app'] }];
  const test = async ({ start }) => {
    await start('app', server, { port: 80 });
    await fetch('http://app/');
    assert.fail();
  };
  assert.match(await reportOf(test, { faults }), /after 5\d{3}\b.*\nthat run fails after 100\.0 ms\n/s);
});

it('a report names a server that listens only on loopback', async () => {
  const request = (env) => async (cluster) => {
    await cluster.start('app', server, { port: 80, env });
    await fetch('http://app/');
    assert.fail();
  };
  assert.match(await reportOf(request({ HOST: '127.0.0.1' })), /"app" listens only on loopback/);
  assert.doesNotMatch(await reportOf(request({})), /loopback/);
});

it('a report names the nonexistent machine that an entry in hosts points to', async () => {
  const request = () => fetch('http://api.example.com/');
  assert.match(await reportOf(request), /no machine is named "api.example.com".* hosts/);
  assert.match(await reportOf(request, { hosts: { 'API.example.com': 'obsever' } }), /no machine is named "obsever"/);
});

it('a report suggests compiling a file only if it cannot be parsed, and gives the location', async () => {
  const load = (source, name) => reportOf(({ start }) => start('app', file(source, name)));
  for (const name of ['bad.mjs', 'bad.cjs', 'bad.mts'])
    assert.match(await load('\n@sealed class A {}', name), new RegExp(`${name}:2\\b.*cannot run decorators`));
  assert.match(await load('\nenum A { B }', 'enum.mts'), /enum.mts:2\b.*cannot run decorators/);
  for (const source of [`import { missing } from 'node:fs';`, `JSON.parse('{');`, `new RegExp('(');`])
    assert.doesNotMatch(await load(source), /decorators/);
});

it('a machine name that is already in use is rejected with advice', async () => {
  assert.match(await reportOf(({ start }) => start('a', server), { members: 1 }), /"a" is a member of the store/);
  const twice = ({ start }) => start('app', server).then(() => start('app', server));
  assert.match(await reportOf(twice), /"app" already exists.*restart: true/);
});
