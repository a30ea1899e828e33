/** Holds the manual's table of stacks true. Each name in its first column is a program, which runs for real and simulated. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { promisify } from 'node:util';
import { simulate } from '../../src/exports/testing.ts';
import { createSelfSigned } from '../../src/store/admin/certificate-authority.ts';
import { CALM, simulateTwice, temporaryProject, texts } from '../../src/store/simulated/programs.fixture.ts';
import { sample } from '../support/seeds.ts';
import { skipUnless } from '../support/tools.ts';

const skip = skipUnless(
  existsSync(join(import.meta.dirname, 'node_modules')),
  'needs third-party stacks: npm ci --prefix test/stacks --ignore-scripts',
);
const guide = readFileSync(new URL('../../docs/reference/simulate.md', import.meta.url), 'utf8');
const rows = [...guide.matchAll(/^\| (.*?) \| (Runs|Unsupported) \|/gm)].flatMap(([, names, status]) =>
  names.split(', ').map((name) => ({ name: name.toLowerCase().replaceAll(' ', '-'), status })),
);
const ADVICE = {
  pg: /no machine served .* start a model of it/,
  ioredis: /no machine served .* start a model of it/,
  sqlite: /replace it with a fake/,
  'pino-transports': /do the work on the main thread|use an EventEmitter/,
  'file-writes': /keep the data in memory or in the store/,
  'child-processes': /on a machine of its own/,
  decorators: /cannot run decorators.*compile/,
  'path-aliases': /path aliases.*compile/,
};
/** Node cannot run these either. */
const UNCOMPILED = { decorators: '@Controller() export class App {}', 'path-aliases': `import '@/app';` };
const USUAL = ['express', 'undici', 'pg', 'decorators'];

describe('the table of stacks', { skip }, () => {
  const { directory: cwd, file, trace } = temporaryProject();
  const env = { CERT: '', KEY: '', NODE_EXTRA_CA_CERTS: join(cwd, 'cert.pem'), DATABASE_PORT: '' };
  file('GREETING=hello', '.env');
  /** Accepts every command of a Redis client, and the login of a PostgreSQL client. */
  const database = createServer((socket) =>
    socket
      .on('error', () => {})
      .on('data', (data) => {
        if (data[0] === 0) socket.write('R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I');
        for (const _command of String(data).matchAll(/^\*/gm)) socket.write('+OK\r\n');
      }),
  );
  before(async () => {
    const { cert, key } = await createSelfSigned(
      { cert: env.NODE_EXTRA_CA_CERTS, key: join(cwd, 'key.pem') },
      ['localhost', '127.0.0.1'],
      1,
    );
    Object.assign(env, { CERT: readFileSync(cert, 'utf8'), KEY: readFileSync(key, 'utf8') });
    await once(database.listen(0, '127.0.0.1'), 'listening');
    env.DATABASE_PORT = String(database.address().port);
  });
  after(() => database.close());

  it('lists every program', () => {
    const programs = readdirSync(join(import.meta.dirname, 'programs')).map((name) => name.slice(0, -'.js'.length));
    assert.deepEqual(
      new Set(['serve', ...rows.map(({ name }) => name)]),
      new Set([...programs, ...Object.keys(UNCOMPILED)]),
    );
  });

  for (const { name, status } of sample(rows, (row) => USUAL.includes(row.name))) {
    const path =
      name in UNCOMPILED ? file(UNCOMPILED[name], `${name}.ts`) : join(import.meta.dirname, `programs/${name}.js`);
    const runReally = () => promisify(execFile)(process.execPath, [path], { cwd, env });
    if (status === 'Runs') {
      it(`${name} prints what a real process prints, on two machines at once`, async () => {
        const { stdout } = await runReally();
        await simulateTwice({ seed: 1, members: 0, faultKinds: ['delays'], shrink: false, trace }, async (cluster) => {
          await Promise.all(
            ['one', 'two'].map(async (machine) => {
              await (await cluster.start(machine, path, { cwd, env })).exited;
              assert.equal(`${texts(cluster, machine).join('\n')}\n`, stdout);
            }),
          );
        });
      });
    } else {
      it(`${name} fails, and the error says what to do`, async () => {
        await (name in UNCOMPILED ? assert.rejects(runReally(), { code: 1 }) : runReally());
        await assert.rejects(
          simulate({ ...CALM, trace }, async ({ start }) => (await start('app', path, { cwd, env })).exited),
          ADVICE[name],
        );
      });
    }
  }
});
