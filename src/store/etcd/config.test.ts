// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { runRecorded } from '../../cli/recorded-terminal.fixture.ts';
import { savedForms } from '../../runtimes/host/encodings.fixture.ts';
import { parseConfig } from './config.ts';
import { FLAG_NAMES } from './flags.ts';
import { parseGoDuration, parseGoInteger } from './go-values.ts';
import { parseInitialCluster } from './initial-cluster.ts';
import { readFlags } from './read-flags.ts';
import { loadTls } from './tls.ts';
import { formatUrl } from './urls.ts';

const directory = temporaryDirectory();

const read = (line, env = {}) => readFlags(line.split(' ').filter(Boolean), env);
const configOf = async (line, env) => parseConfig(await read(line, env));

function fileOf(text) {
  const file = join(directory, 'etcd.yml');
  writeFileSync(file, text);
  return file;
}

describe("etcd's command line", () => {
  it("parses Go's flag syntax, where the last value of a repeated flag wins", async () => {
    const values = await read(
      '-name a --name=b=c -data-dir=d --client-cert-auth -auto-tls=F --quota-backend-bytes -1 --',
    );
    assert.deepEqual(
      [values.text('name'), values.text('data-dir'), values.boolean('client-cert-auth'), values.boolean('auto-tls')],
      ['b=c', 'd', true, false],
    );
    assert.equal(values.integer('quota-backend-bytes'), -1);
  });

  it('reads numbers and durations as Go does', () => {
    const integers = ['10', '0x10', '010', '0b11', '1_000', '+0', '08', '1.5', '2GB', '', '1_', '18446744073709551616'];
    assert.deepEqual(integers.map(parseGoInteger), [10, 16, 8, 3, 1000, 0, null, null, null, null, null, null]);
    const durations = ['0', '1h30m', '.5s', '100ms', '2000us', '-1s', '5', '1d', '', 's', '1 s'];
    assert.deepEqual(durations.map(parseGoDuration), [0, 5_400_000, 500, 100, 2, -1000, null, null, null, null, null]);
  });

  it('accepts any feature gate name, and lists --feature-gates as ignored', async () => {
    const gates = 'FastLeaseKeepAlive=true,PriorityRequest=false,Future=true';
    for (const values of [
      await read(`--feature-gates=${gates}`),
      await read('', { ETCD_FEATURE_GATES: gates }),
      await read(`--config-file=${fileOf(`feature-gates: ${gates}`)}`),
    ]) {
      parseConfig(values);
      assert.deepEqual(values.ignored, ['feature-gates']);
    }
  });

  it('lists the flags that it ignores, as they were spelled', async () => {
    const values = await read('--snapshot-count=1 --experimental-memory-mlock --name a -vv', { ETCD_PRE_VOTE: 'true' });
    assert.deepEqual(values.ignored, ['snapshot-count', 'experimental-memory-mlock', 'pre-vote', 'vv']);
  });

  it('reports a specific error for each invalid flag', async () => {
    for (const [line, message] of [
      ['--nmae a', /unknown flag '--nmae': did you mean --name\?/],
      ['--constructor', /unknown flag/],
      ['--name', /--name needs a value/],
      ['--client-cert-auth true', /'true' is not a valid flag: .*--flag=true/],
      ['--client-cert-auth=yes', /must be true or false/],
      ['--snapshot-count=-1', /--snapshot-count must be an integer of at least 0: got '-1'/],
      ['--watch-progress-notify-interval=5', /must be a duration with a unit/],
      ['--watch-progress-notify-interval=5s --experimental-watch-progress-notify-interval=5s', /the same setting/],
      ['--feature-gates==true', /NAME=true or NAME=false/],
      ['--feature-gates=LeaseCheckpoint', /NAME=true or NAME=false/],
      ['--listen-client-urls=http://127.0.0.1:1', /requires --advertise-client-urls/],
      ['--listen-peer-urls=127.0.0.1:1', /must list URLs with a scheme, a host and a port/],
      ['--listen-peer-urls=http://db1:1', /must have IP addresses/],
      ['--listen-peer-urls=unix://a:1', /Unix sockets are not supported/],
      ['--listen-peer-urls=http://0.0.0.0:2379', /cannot listen at both/],
      ['--auto-compaction-mode=daily', /must be periodic or revision/],
      ['--auto-compaction-retention=1d', /must be a number of hours, or a duration/],
      ['--auth-token=oauth', /must start with simple or jwt/],
      ['--auth-token=jwt,ttl', /NAME=VALUE/],
      ['--auth-token=jwt,ttl=1m,ttl=2m', /ttl twice/],
      ['--auth-token=jwt,ttl=10', /positive ttl with a unit/],
      ['--proxy=on', /not supported/],
    ])
      await assert.rejects(configOf(line), { code: 'wrongUse', message }, line);
  });

  it('every flag is documented under the heading for its level of support', () => {
    const page = readFileSync(new URL('../../../docs/operations/etcd-command.md', import.meta.url), 'utf8');
    for (const [kind, names] of Object.entries(FLAG_NAMES)) {
      const section = page.split(/^## /m).find((text) => text.toLowerCase().startsWith(kind)) ?? '';
      assert.deepEqual(
        names.filter((name) => !section.includes(`\`--${name}\``)),
        [],
        kind,
      );
    }
  });
});

describe("etcd's environment variables", () => {
  it('environment variables set flags, and empty or unknown variables are ignored', async () => {
    const env = { ETCD_NAME: 'a', ETCD_DATA_DIR: '', ETCD_VERSION: 'v3', ETCD_SERVICE_HOST: 'x', ETCD_NMAE: 'b' };
    const values = await read('', env);
    assert.equal(parseConfig(values).directory, 'a.etcd');
    assert.deepEqual(values.warnings, ['ignoring the unknown variable $ETCD_NMAE']);
  });

  it('a variable that conflicts with a flag is an error, and errors name the variable', async () => {
    await assert.rejects(read('--name a', { ETCD_NAME: 'a' }), /\$ETCD_NAME conflicts with --name/);
    await assert.rejects(configOf('', { ETCD_LISTEN_PEER_URLS: 'x' }), /\$ETCD_LISTEN_PEER_URLS must list URLs/);
  });
});

describe("etcd's config file", () => {
  it('with a config file, all flags and environment variables are ignored', async () => {
    const file = fileOf(`
      name: 010
      data-dir:
      proxy: off
      quota-backend-bytes: 8e+09
      watch-progress-notify-interval: 5000000000
      auto-compaction-retention: "1"
      listen-client-urls: http://127.0.0.1:1
      cipher-suites: [A, B]
      colour: blue
      peer-transport-security:
        cert-file: peer.crt
        client-cert-auth: yes
        allowed-cn:
    `);
    const values = await read('--name other', { ETCD_CONFIG_FILE: file, ETCD_DATA_DIR: 'other' });
    const { directory, member } = parseConfig(values);
    assert.deepEqual(
      [directory, member.quotaBytes, member.watchProgressIntervalMs, member.keepHistory],
      ['010.etcd', 8e9, 5000, { seconds: 3600 }],
    );
    assert.deepEqual(values.list('cipher-suites'), ['A', 'B']);
    assert.deepEqual([values.text('peer-cert-file'), values.boolean('peer-client-cert-auth')], ['peer.crt', true]);
    assert.match(values.warnings.join('\n'), /unknown field colour.*\n.*ignoring --name, \$ETCD_DATA_DIR$/);
  });

  it('config file field names are case-insensitive, as in etcd', async () => {
    const file = fileOf(`
      Data-Dir: Data
      CLIENT-TRANSPORT-SECURITY:
        Client-Cert-Auth: true
        Trusted-CA-File: CA.pem
    `);
    const values = await readFlags(['--config-file', file], {});
    assert.deepEqual(
      [values.text('data-dir'), values.boolean('client-cert-auth'), values.text('trusted-ca-file'), values.warnings],
      ['Data', true, 'CA.pem', []],
    );
  });

  it('a config file parses the same with any line endings, and with or without a BOM', async () => {
    for (const [form, bytes] of savedForms('name: é\n# comment\ncors:\n  - a\n  - b\ndata-dir: d\n')) {
      const values = await readFlags(['--config-file', fileOf(bytes)], {});
      const found = [values.text('name'), values.list('cors'), values.text('data-dir'), values.warnings];
      assert.deepEqual(found, ['é', ['a', 'b'], 'd', []], form);
    }
  });

  it('a config file may use merge keys, duplicate fields and any YAML number format', async () => {
    for (const [text, name] of [
      ['---\nname: a\n', 'a'],
      ['# comment\rname: a\rcors: b\r', 'a'],
      ['name: "null" # comment', 'null'],
      ['name: 010', '010'],
      ['name: a\nname: ~', undefined],
      ['cipher-suites: [\n  A,\n  B\n]\nname: a', 'a'],
      ['socket-options: [&x {name: a}, &y {name: b}]\n<<: [*x, *y]', 'a'],
      ['<<: {name: b}\nname: a', 'a'],
      ['cors: &x a\nname: *x', 'a'],
    ]) {
      const values = await readFlags(['--config-file', fileOf(text)], {});
      assert.deepEqual([values.text('name'), values.warnings], [name, []], text);
    }
    for (const number of ['8', '08', '010', '8.0', '8.', '.8e1', '80e-1', '+0x_8']) {
      const file = fileOf(`max-txn-ops: ${number}\nwatch-progress-notify-interval: ${number}`);
      const values = await readFlags(['--config-file', file], {});
      assert.deepEqual(
        [values.integer('max-txn-ops'), values.text('watch-progress-notify-interval')],
        [8, '8ns'],
        number,
      );
    }
  });

  it('a config file is limited in nesting depth, size and alias expansion', async () => {
    const levels = [...'bcdefghijk'].map((name, at) => `${name}: &${name} [${`*${'abcdefghij'[at]}, `.repeat(9)}]`);
    for (const [text, message] of [
      [`name: ${'['.repeat(10_000)}`, /is not valid YAML/],
      ['- '.repeat(10_000), /is not valid YAML/],
      [`name: [${'1,'.repeat(100_000)}]`, /limit of 65536 bytes/],
      [['a: &a x', ...levels].join('\n'), /Excessive alias count/],
      ['cors: &a [*a]', /must be a single value/],
    ])
      await assert.rejects(readFlags(['--config-file', fileOf(text)], {}), { code: 'wrongUse', message });
  });

  it('an error about a flag also names the matching config file field', async () => {
    const file = fileOf('listen-client-urls: https://127.0.0.1:1\nclient-transport-security: {cert-file: a.crt}');
    const { stderr } = await runRecorded(['etcd', '--config-file', file]);
    assert.match(stderr, /requires --key-file .*--key-file is client-transport-security\.key-file/);
  });

  it('a malformed config file, or a TLS setting outside its section, is rejected', async () => {
    for (const [text, message] of [
      ['name: [', /is not valid YAML/],
      ['cors: [a\nname: b\n', /end with a \] at line 2, column 1$/],
      ['cors: a\nname: "b\nproxy: off\n', /Missing closing "quote at line 4/],
      ['cors: a\nname: b: c\n', /at line 2, column 7$/],
      ['name: a\n---\nname: b\n', /multiple documents/],
      ['name: !!binary YQ==', /got fields or a tagged value/],
      ['- a', /must consist of fields/],
      ['name: {a: b}', /name in ".*" must be a single value/],
      ['snapshot-count: many', /snapshot-count in ".*" must be an integer/],
      ['name: a\nName: b', /has both name and Name: remove one/],
      ['client-cert-auth: true', /write it as client-cert-auth under client-transport-security/],
    ])
      await assert.rejects(readFlags(['--config-file', fileOf(text)], {}), { code: 'wrongUse', message });
  });
});

describe("etcd's settings", () => {
  it("unset flags get etcd's defaults", async () => {
    const values = await read('');
    const config = parseConfig(values);
    const urls = [config.clientListeners, config.clientUrls, config.peerListeners, config.peerUrls]
      .flat()
      .map(formatUrl);
    assert.deepEqual(urls, [
      'http://127.0.0.1:2379',
      'http://localhost:2379',
      'http://127.0.0.1:2380',
      'http://localhost:2380',
    ]);
    assert.deepEqual([config.name, config.directory, config.member.quotaBytes], ['default', 'default.etcd', 2 ** 31]);
    assert.deepEqual(parseInitialCluster(values, config), new Map([['default', config.peerUrls]]));
  });

  it("etcd's default --initial-cluster counts as unset, and host names may end in a dot", async () => {
    const values = await read(
      '--name a --initial-cluster default=http://localhost:2380 --initial-advertise-peer-urls http://a.example.:1',
    );
    const url = { scheme: 'http', host: 'a.example.', port: 1 };
    assert.deepEqual(parseInitialCluster(values, parseConfig(values)), new Map([['a', [url]]]));
  });

  it("flag values use etcd's units", async () => {
    for (const [line, option, expected] of [
      ['--auto-compaction-retention=0', 'keepHistory', 'all'],
      ['--auto-compaction-retention=8', 'keepHistory', { seconds: 28_800 }],
      ['--auto-compaction-retention=30m', 'keepHistory', { seconds: 1_800 }],
      ['--auto-compaction-mode=revision --auto-compaction-retention=1000', 'keepHistory', { revisions: 1000 }],
      ['', 'timing', {}],
      ['--election-timeout=5000', 'timing', { heartbeatMs: 50, electionMs: 250, toleratedStallMs: 5_000 }],
      ['--heartbeat-interval=200', 'timing', { heartbeatMs: 200, electionMs: 250, toleratedStallMs: 1_000 }],
      ['--corrupt-check-time=2h', 'hashCheckIntervalMs', 7_200_000],
      ['--experimental-corrupt-check-time=0s', 'hashCheckIntervalMs', undefined],
      ['--quota-backend-bytes=0', 'quotaBytes', 2 ** 31],
      ['--quota-backend-bytes=-1', 'quotaBytes', undefined],
      ['--auth-token-ttl=60', 'tokenTtlMs', 60_000],
      ['--auth-token=jwt,priv-key=k.pem,sign-method=RS256,ttl=10m', 'tokenTtlMs', 600_000],
      ['--auth-token=jwt --auth-token-ttl=60', 'tokenTtlMs', 300_000],
      ['--auth-token=jwt', 'hasFixedTokenTtl', true],
      ['--experimental-watch-progress-notify-interval=1ms', 'watchProgressIntervalMs', 100],
      [
        '--max-request-bytes=33554432 --max-txn-ops=9',
        'requestLimits',
        { requestBytesMax: 2 ** 24, txnOperationsMax: 9 },
      ],
    ])
      assert.deepEqual((await configOf(line)).member[option], expected, line);
  });

  it('security settings that cannot be enforced are rejected', async () => {
    const [client, peer] = ['--cert-file=c --key-file=k', '--peer-cert-file=c --peer-key-file=k'];
    for (const [side, line, message] of [
      ['client', '', /https:\/\/127.0.0.1:1 requires --cert-file and --key-file/],
      ['client', '--auto-tls --cert-file=c', /requires --key-file/],
      ['client', '--auto-tls --self-signed-cert-validity=0', /must be at least 1 year/],
      ['client', `${client} --client-cert-auth`, /--client-cert-auth requires --trusted-ca-file/],
      ['client', `${client} --client-cert-allowed-hostname=a`, /requires --trusted-ca-file/],
      ['client', '--tls-min-version=TLS1.1', /must be TLS1.2 or TLS1.3/],
      ['client', '--tls-min-version=TLS1.3 --tls-max-version=TLS1.2', /must not be above/],
      ['client', '--cipher-suites=ROT13', /got 'ROT13'/],
      ['peer', `${peer} --peer-client-cert-auth`, /requires --peer-trusted-ca-file/],
      [
        'peer',
        `${peer} --peer-trusted-ca-file=a --peer-client-cert-file=b`,
        /--peer-client-cert-file is not supported/,
      ],
    ]) {
      const url = 'https://127.0.0.1:1';
      const values = await read(`${line} --listen-${side}-urls=${url} --advertise-client-urls=${url}`);
      await assert.rejects(loadTls(values, parseConfig(values), side), { message }, line);
    }
  });
});
