import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../support/ports.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { until } from '../../support/until.ts';

const SERVE = join(import.meta.dirname, '../../../examples/feature-flags/serve.ts');

test('the feature-flag service survives the kill of one process, which rejoins with an empty disk', async (t) => {
  const data = await mkdtemp(join(tmpdir(), 'coterie-flags-'));
  const ports = await freePorts(6);
  const names = ['a', 'b', 'c'];
  const cluster = names.map((name, index) => `${name}=127.0.0.1:${ports[index]}`).join();
  const services = Object.fromEntries(names.map((name) => [name, new Subprocess(name)]));
  const start = async (name: string): Promise<void> => {
    const env = { ...process.env, CLUSTER: cluster, DATA: data, PORT: String(ports[3 + names.indexOf(name)]) };
    const typed = ['--conditions=coterie-source', SERVE, name];
    const service = services[name].spawn(process.execPath, typed, { env });
    assert.match(await service.line(/./), /^\w serves flags on http/);
  };
  const kill = (name: string): Promise<void> => services[name].kill();
  t.after(async () => {
    await Promise.all(names.map(kill));
    await rm(data, { recursive: true });
  });
  const at = (name: string, flag: string): string => `http://127.0.0.1:${ports[3 + names.indexOf(name)]}/${flag}`;
  const shows = (name: string, flag: string, expected: string): Promise<unknown> =>
    until(
      async () => (await (await fetch(at(name, flag))).text()) === `${expected}\n` || undefined,
      () => `${name} does not show that ${flag} is ${expected}`,
    );
  const set = (name: string, flag: string, body: string): Promise<unknown> =>
    until(
      async () => (await fetch(at(name, flag), { method: 'PUT', body })).ok || undefined,
      () => `${name} does not set ${flag}`,
    );

  await Promise.all(names.map(start));
  await set('a', 'dark-mode', 'on');
  await Promise.all(names.map((name) => shows(name, 'dark-mode', 'on')));
  await kill('a');
  await set('b', 'dark-mode', 'off');
  await shows('c', 'dark-mode', 'off');
  await rm(join(data, 'a'), { recursive: true });
  await start('a');
  await shows('a', 'dark-mode', 'off');
  assert.equal(await services.c.stop(), 0);
});
