// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { shellLine } from '../../runtimes/host/shell/words.ts';
import { CertificateAuthority } from '../../store/admin/certificate-authority.ts';
import { loadSecurity } from '../../store/server/security.ts';
import { enableSharding, serveMember } from '../../store/server/served.fixture.ts';
import { setStarts } from '../../store/server/start-limit.fixture.ts';
import { INCARNATION_MAX } from '../../store/sharding/router/router.ts';
import { Arguments } from '../arguments.ts';
import { runRecorded } from '../recorded-terminal.fixture.ts';
import { SuggestedCommands } from './suggestions.ts';

const PROGRAM = shellLine([process.execPath, join(import.meta.dirname, '../main.ts')]);
const PASSWORD = 'open-sesame';

test('suggested commands work as printed with TLS and authentication, and never show the password', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie suggestions-'));
  t.after(() => rm(directory, { recursive: true }));
  const authority = await CertificateAuthority.open(directory);
  const { ca } = authority;
  await using served = await serveMember(
    loadSecurity({ ca, ...(await authority.issue('a', ['127.0.0.1'], 1)), clientCertAuth: true }),
  );
  const { cert, key } = await authority.issue('nobody', [], 1);
  const tls = ['--endpoints', served.address, '--ca', ca, '--cert', cert, '--key', key];
  const root = [...tls, '--user', `root:${PASSWORD}`];

  /** Runs `words`, and then, in a shell, the command that its output suggests. */
  const follow = async (words: string[], pattern: RegExp, input = ''): Promise<string> => {
    const { stdout, stderr } = await runRecorded(words);
    assert.ok(!(stdout + stderr).includes(PASSWORD), stdout + stderr);
    const [, line] = pattern.exec(stdout + stderr) ?? assert.fail(stdout + stderr);
    const env = { ...process.env, COTERIE_PASSWORD: PASSWORD };
    const running = promisify(execFile)('sh', ['-c', `coterie() { ${PROGRAM} "$@"; }; ${line}`], { env });
    running.child.stdin.end(input);
    return (await running).stdout;
  };

  await follow(['auth', 'enable', ...tls], /first run '(.* user add root .*)'$/m, PASSWORD);
  await follow(['auth', 'enable', ...tls], /first run '(.* user grant root root .*)'$/m);
  assert.equal((await runRecorded(['auth', 'enable', ...tls])).code, 0);
  assert.match(await follow(['get', 'k', '--rev', '99', ...root], /: '(.*)' shows the current/), /^healthy/m);
  assert.match(await follow(['shards', ...root], /run: (.*)/), /^\d+ groups? on 1 node/);
});

test('connection flags are not added to a suggested command that already names a store', async (t) => {
  const directory = temporaryDirectory(t);
  {
    await using served = await serveMember({ directory });
    await enableSharding([served], ['m']);
  }
  await setStarts(directory, INCARNATION_MAX);
  const { stderr } = await runRecorded(['get', 'key', '--data', directory]);
  assert.ok(stderr.endsWith(` backup FILE --from ${shellLine([directory])}\n`), stderr);
});

function suggestions(typed: Record<string, string>, settings: Record<string, string> = {}): SuggestedCommands {
  const given = new Arguments([], new Map(Object.entries(typed)));
  return new SuggestedCommands(given.withSettings(new Map(Object.entries(settings))));
}

test('a client command repeats the connection flags of the command line, before any --', () => {
  const suggest = suggestions({ config: 'c.json', user: 'ann:secret', prefix: '' }, { ca: 'ca.pem' });
  assert.equal(suggest.client('alarm disarm'), 'coterie alarm disarm --user ann --config c.json');
  assert.match(suggest.client('member remove -- -x'), / member remove --user ann --config c.json -- -x$/);
});

test("suggested serve and etcdctl commands include settings as flags, and a placeholder for a new member's certificate", () => {
  const suggest = suggestions({}, { ca: 'ca.pem', cert: 'me.pem', key: 'me.key', user: 'root:secret' });
  assert.match(
    suggest.join('a:1', 'b'),
    / serve --join a:1 --replace b --ca ca.pem --cert FILE --key FILE --user root$/,
  );
  assert.equal(
    suggest.defragment('a:1'),
    'etcdctl --endpoints https://a:1 --cacert ca.pem --cert me.pem --key me.key --user root defrag',
  );
  assert.equal(suggestions({}).defragment('a:1'), 'etcdctl --endpoints a:1 defrag');
});
