import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { get as getHttp } from 'node:http';
import { get as getHttps } from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts, portForUp } from '../../support/ports.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = temporaryDirectory();
let starts = 0;

async function start(command, ...flags) {
  starts += 1;
  const port = command === 'up' ? await portForUp() : (await freePorts(1))[0];
  const at = command === 'up' ? ['--nodes=1', `--client-port=${port}`] : [`--client=127.0.0.1:${port}`];
  const words = [MAIN, command, ...at, `--data=${join(directory, `data-${starts}`)}`, ...flags];
  return new Subprocess(command).spawn(process.execPath, words);
}

/** Returns the HTTP status of the console's keys page. */
function statusOfKeys(url, options = {}) {
  const get = url.startsWith('https') ? getHttps : getHttp;
  return new Promise((resolve, reject) => {
    get(`${url}keys`, { agent: false, ...options }, (page) => resolve(page.resume().statusCode)).on('error', reject);
  });
}

for (const command of ['serve', 'up']) {
  test(`${command} prints its web console's address after its other start-up lines`, async () => {
    await using server = await start(command);
    const url = await server.printed(/(?<=^web console at )http:\S+(?=\s)/m);
    assert.match(server.stdout, /^a: .*clients on 127\.0\.0\.1:\d+/);
    assert.equal(await statusOfKeys(url), 200);
  });

  test(`${command} prints an https address that its certificate is valid for`, async () => {
    const file = (name) => join(directory, command, name);
    await runRecorded(['certs', '--out', file('')]);
    const tls = [`--ca=${file('ca.pem')}`, `--cert=${file('a.pem')}`, `--key=${file('a.key')}`];
    await using server = await start(command, ...tls);
    const url = await server.printed(/(?<=^web console at )https:\S+(?=\s)/m);
    const [ca, cert, key] = ['ca.pem', 'client.pem', 'client.key'].map((name) => readFileSync(file(name)));
    assert.equal(await statusOfKeys(url, { ca, cert, key }), 200);
    assert.equal(await statusOfKeys(url, { ca }), 403);
    assert.match(await server.line(/coterie put/), /--ca \S+ --cert \S+ --key /);
  });

  test(`${command} --allow-anonymous admits a client without a certificate`, async () => {
    const file = (name) => join(directory, `${command}-anonymous`, name);
    await runRecorded(['certs', '--out', file('')]);
    const tls = [`--ca=${file('ca.pem')}`, `--cert=${file('a.pem')}`, `--key=${file('a.key')}`];
    await using server = await start(command, ...tls, '--allow-anonymous');
    const url = await server.printed(/(?<=^web console at )https:\S+(?=\s)/m);
    assert.equal(await statusOfKeys(url, { ca: readFileSync(file('ca.pem')) }), 200);
  });

  test(`${command} --console off prints no address`, async () => {
    await using server = await start(command, '--console=off');
    await server.line(/etcdctl/); // the last line of the start-up output
    assert.doesNotMatch(server.stdout, /web console/);
  });
}
