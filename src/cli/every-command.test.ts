// Slow: the quick run omits this file.
// Needs its own process: it changes the working directory, into which commands write by default.
/**
 * Checks that no command silently ignores part of its command line. `coterie etcd` follows etcd's rules, and has its
 * own tests.
 */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { ROOT } from '../../test/support/paths.ts';
import { freePorts } from '../../test/support/ports.ts';
import { temporaryDirectory } from '../../test/support/temporary-directory.ts';
import { connect } from '../exports/coterie.ts';
import { loadSecurity } from '../store/server/security.ts';
import { serveMember } from '../store/server/served.fixture.ts';
import { EXIT } from './command.ts';
import { allCommands } from './commands/index.ts';
import { runRecorded } from './recorded-terminal.fixture.ts';

const COMMANDS = (await allCommands()).filter(({ hasOwnSyntax }) => !hasOwnSyntax);
const served = await serveMember();
const [silentPort] = await freePorts(1);
after(() => served[Symbol.asyncDispose]());
after(() => process.chdir(ROOT));
process.chdir(temporaryDirectory());

/** Runs a command line, and interrupts the command as soon as it passes validation. */
function cli(words, changes = {}) {
  const terminal = { env: { COTERIE_ENDPOINTS: served.address }, interrupted: () => setImmediate() };
  const input = { input: async () => 'then get k', inputChunks: async function* () {} };
  return runRecorded(words, { ...terminal, ...input, ...changes });
}

await cli(['backup', 'store.backup'], { interrupted: () => new Promise(() => {}) });
writeFileSync('history.jsonl', '{"process":0,"type":"invoke","f":"read"}\n');
mkdirSync('continuous');
await cli(['certs', 'a', '--out', 'tls']);
const TLS = { ca: 'tls/ca.pem', cert: 'tls/a.pem', key: 'tls/a.key' };

const WRONG = 'wrong!';
/**
 * Placeholders for free text, where only the empty value can be invalid. Every other placeholder must reject `WRONG`.
 */
const TEXT = new Set([
  ...['KEY', 'KEY,…', 'END', 'PREFIX', 'VALUE', 'EXPECTED', 'TEXT', 'FIELD', 'TOKEN', 'COMMAND', 'NAME[:PASSWORD]'],
  ...['NAME', 'NAME,…', 'QUEUE', 'ROLE', 'MEMBER', 'NODE', 'NODE,…', 'NODES', 'TESTS', 'LAB', 'WHAT', 'FROM', 'TO'],
  ...['FILE', 'DIR', 'NEW_DIR', 'DIRECTORY', 'PATH', 'SOURCE', 'BACKUP', 'TRACE', 'QUESTION', 'OUT', 'OUT.html'],
  ...['SCENARIO', 'CHOICES'],
]);
const isText = (command, placeholder) =>
  TEXT.has(placeholder) || (placeholder === 'ID' && command.name.startsWith('queue'));

/** A valid value for each placeholder of an argument. Default: 1. */
const ARGUMENTS = {
  'HOST:PORT': `127.0.0.1:${silentPort}`,
  'NAME=HOST,…': 'a=localhost',
  USE: 'read',
  SOURCE: 'store.backup',
  BACKUP: 'store.backup',
  FROM: served.address,
  SCENARIO: 'two-generals',
  PROTOCOL: 'two-generals',
  WHAT: 'missing.trace', // the studio stops before it builds its pages
  QUESTION: join(ROOT, 'questions/1-both-succeed.json'),
  LAB: 'rpc',
  'check FILE': 'two-generals',
  'verify FILE': 'history.jsonl',
  'snapshot restore FILE': 'store.backup',
};

/**
 * Flags always passed to a command or its subcommands. The servers' port is already in use, so they exit after parsing
 * their flags.
 */
const ALWAYS = {
  serve: { client: served.address },
  up: { nodes: '1', 'client-port': `${served.port}` },
  call: { server: `127.0.0.1:${silentPort}`, timeout: '1' },
  studio: { port: `${served.port}` },
  sim: { seed: '1' },
  verify: { model: 'register' },
};

/**
 * First argument to use with each flag, where the default argument would make the command reject the flag for any
 * value.
 */
const SUBJECTS = {
  '--s3-endpoint': 's3://bucket/shop', // without credentials, so nothing is sent
  '--nodes': 'paxos',
  'restore --nodes': 'store.backup',
  'restore --max-age': 'continuous',
  'restore --since': 'continuous',
  'restore --chain': 'continuous',
  'sim --machines': 'year-of-a-cluster',
  'sim --days': 'year-of-a-cluster',
  'studio --without': 'two-generals',
  'studio --exec-timeout': 'two-generals',
};

/** Extra arguments without which a command would not read a given flag or argument. */
const NEEDS = {
  'get KEY': ['--prefix'],
  'watch KEY': ['--prefix'],
  'del KEY': ['--prefix'],
  'role grant KEY': ['--prefix'],
  'role revoke KEY': ['--prefix'],
  'serve --record-bytes': ['--record'],
  'backup --keep-for': ['--follow'],
  'backup --interval': ['--follow'],
  'backup --metrics': ['--follow'],
  'backup --s3-endpoint': ['--follow'],
  'restore --since': ['--list'],
  'copy --revision': ['copied'],
  'copy --bump-revision': ['copied'],
  'check --step': ['--from=missing.trace'],
  'verify --isolation': ['--model=list-append'],
  'lab test --exec-timeout': ['--lab=rpc', '--exec=true'],
  'lab run --exec-timeout': ['--lab=rpc', '--exec=true'],
  'check --walks': ['--search=walk'],
  'check --seed': ['--search=walk', '--walks=1'],
  '--exec-timeout': ['--exec=true'],
  'studio --without': ['--seed=1'],
};

/** Returns a command line in which `slot`, a flag or the placeholder of an argument, has this value. */
function lineWith(command, slot, value) {
  const { name, arguments: required, optional, more, rest } = command;
  const placeholders = [...required, ...[optional ?? more].filter((last) => last === slot || last === 'WHAT')];
  const positionals = placeholders.map((each) =>
    each === slot ? value : (ARGUMENTS[`${name} ${each}`] ?? ARGUMENTS[each] ?? '1'),
  );
  const subject = SUBJECTS[`${name} ${slot}`] ?? SUBJECTS[slot];
  if (subject !== undefined && positionals.length > 0) positionals[0] = subject;
  const needed = [
    ...(NEEDS[`${name} ${slot}`] ?? NEEDS[slot] ?? []),
    ...(slot.startsWith('--') ? [`${slot}=${value}`] : []),
  ];
  const always = Object.entries(ALWAYS[name.split(' ')[0]] ?? {})
    .filter(([flag]) => !needed.some((word) => word.startsWith(`--${flag}=`)))
    .map(([flag, text]) => `--${flag}=${text}`);
  return [...name.split(' '), ...positionals, ...always, ...needed, ...(rest === undefined ? [] : ['--', 'true'])];
}

/** Returns each argument and flag of a command, with its placeholder. A boolean flag has none. */
function slotsOf({ arguments: required, optional, more, flags }) {
  const positional = new Set([...required, optional, more].filter((placeholder) => placeholder !== undefined));
  return [
    ...[...positional].map((placeholder) => [placeholder, placeholder]),
    ...Object.entries(flags).map(([name, { value }]) => [`--${name}`, value]),
  ];
}

/** Lists the arguments and flags for which a command accepts `value`. Any rejection must be about that value. */
async function accepting(value, isTried) {
  const accepted = [];
  for (const command of COMMANDS) {
    for (const [slot, placeholder] of slotsOf(command)) {
      if (!isTried(command, placeholder)) continue;
      const { code, stderr } = await cli(lineWith(command, slot, value));
      const isAboutValue = [`'${value}'`, `"${value}"`, `got ${value})`, `${slot} must `].some((text) =>
        stderr.includes(text),
      );
      if (code !== EXIT.wrongUse || !isAboutValue) accepted.push(`${command.name} ${slot}`);
    }
  }
  return accepted;
}

test('every command refuses an unknown flag, and lists its own', async () => {
  for (const command of COMMANDS) {
    const { code, stdout, stderr } = await cli(lineWith(command, '--zzzzzz', '1'));
    assert.deepEqual([code, stdout], [EXIT.wrongUse, ''], command.name);
    const listed = stderr.trimEnd().split('Valid flags: ')[1].split(', ');
    assert.deepEqual(
      listed,
      [...new Set([...Object.keys(command.flags), 'json', 'help'])].map((flag) => `--${flag}`),
    );
  }
});

test('no command mistakes a word that merely contains a dash and an h for -h', async () => {
  for (const command of COMMANDS) {
    for (const word of ['-Qx7hT2', '-hush']) {
      const { code, stdout } = await cli([...command.name.split(' '), word]);
      assert.deepEqual([code, stdout], [EXIT.wrongUse, ''], `${command.name} ${word}`);
    }
  }
});

test('only the commands that take a list accept any number of arguments', async () => {
  const lists = COMMANDS.filter(({ more }) => more !== undefined);
  assert.deepEqual(
    lists.map(({ name }) => name),
    ['migrate', 'certs', 'run', 'lab list'],
  );
  for (const command of COMMANDS.filter((each) => !lists.includes(each))) {
    for (const surplus of ['surplus', '']) {
      const words = lineWith(command, command.optional ?? 'none', '1');
      const { code, stderr } = await cli(words.toSpliced(command.rest === undefined ? words.length : -2, 0, surplus));
      assert.equal(code, EXIT.wrongUse, command.name);
      assert.match(stderr, /unexpected '(surplus)?'|unknown command 'shards surplus'/);
    }
  }
});

test('an empty argument is accepted only as data, as a non-deleting prefix, or for the server to reject', async () => {
  assert.deepEqual(await accepting('', () => true), [
    'put VALUE',
    'get KEY',
    'watch KEY',
    'collection export PREFIX',
    'collection import PREFIX',
    'elect --value',
    'snapshot restore --wal-dir',
    'role revoke KEY',
    'call get KEY',
    'call put KEY',
    'call put VALUE',
    'call remove KEY',
    'call compare-and-set KEY',
    'call compare-and-set EXPECTED',
    'call compare-and-set VALUE',
    'call increment KEY',
    'studio --edits',
  ]);
});

test('0 is accepted only by the flags and arguments for which it is a valid value', async () => {
  const isTried = (command, placeholder) => placeholder !== undefined && !isText(command, placeholder);
  assert.deepEqual(await accepting('0', isTried), [
    'incr --by',
    'queue add --delay',
    'queue add --priority',
    'queue change-delay TIME',
    'queue work --backoff',
    'queue work --backoff-max',
    'queue work --backoff-jitter',
    'queue work --shutdown-timeout',
    'shards grow --moves',
    'shards set --moves',
    'shards discard GROUP',
    'recover --recreate',
    'snapshot restore --initial-memory-map-size',
    'certs NAME=HOST,…',
    'call increment BY',
    'check --seed',
    'check --step',
    'sim --seed',
    'studio --seed',
    'studio --step',
    'studio --at',
    'studio --port',
    'lab test --seed',
    'lab test --safety-cap',
    'lab run --kills',
  ]);
});

test('a value of the wrong type is refused, except by a flag of etcdutl that is documented as ignored', async () => {
  assert.deepEqual(await accepting(WRONG, (command, placeholder) => !isText(command, placeholder)), [
    'snapshot restore --initial-memory-map-size',
  ]);
});

test('flags that contradict each other, or that the command would ignore, are refused', async () => {
  const http = `http://${served.address}`;
  const tls = `--ca ${TLS.ca} --cert ${TLS.cert} --key ${TLS.key}`;
  for (const [line, message] of [
    ['del k --all', /--all cannot be combined with KEY/],
    ['compact 1 --all', /--all cannot be combined with REVISION/],
    ['del --all --prefix', /--all cannot be combined with --prefix/],
    ['watch k --initial --rev 1', /--initial cannot be combined with --rev/],
    ['elect e --listen --value me', /--listen cannot be combined with --value/],
    ['collection import  --overwrite', /with --overwrite, PREFIX must not be empty/],
    ['shards grow --hex', /--hex requires --at/],
    [`backup b --from d --endpoints ${served.address}`, /--from cannot be combined with --endpoints/],
    ['restore store.backup --check --data d', /--check restores nothing/],
    ['snapshot status store.backup --json -w table', /--json cannot be combined with --write-out table/],
    [`copy ${served.address} d --endpoints ${served.address}`, /--endpoints cannot be combined with TO/],
    [`call ping --server ${served.address} --ca c`, /--ca requires --semantics exactly-once/],
    [`call ping --server ${served.address} --crl c`, /--crl requires --ca/],
    [`call ping --server ${served.address} --semantics maybe --tries 2`, /--tries requires --semantics at-most-once/],
    ['check two-generals --exec-timeout 5', /--exec-timeout requires --exec/],
    ['studio two-generals --exec-timeout 5', /--exec-timeout requires --exec/],
    ['studio --seed 1', /--seed needs a protocol/],
    ['studio --out d --port 0', /--out cannot be combined with --port/],
    ['get k --user :secret', /the name in --user must not be empty/],
    [`get k --endpoints ${http} --ca c --user ann:secret`, /has http:\/\/, but --ca turns TLS on/],
    [`user list --endpoints ${http} --cert c --key k`, /has http:\/\/, but --cert turns TLS on/],
    [`status --endpoints ${http},https://${served.address}`, /has http:\/\/, but another endpoint's https/],
    [`serve --client ${http} ${tls}`, /--client has http:\/\/, but --cert/],
    [`serve --client ${served.address} --join ${http} ${tls}`, /--join has http:\/\/, but --cert/],
    [`restore store.backup --into ${http} --ca c`, /has http:\/\/, but --ca/],
    [`copy ${http} d --ca c`, /has http:\/\/, but --ca/],
    [`copy ${http} ${served.address} --from-ca c`, /has http:\/\/, but --ca/],
    [`call ping --server ${http} --semantics exactly-once --ca c`, /--server has http:\/\/, but --ca/],
  ]) {
    const { code, stdout, stderr } = await cli(line.split(' '));
    assert.match(stderr, message, line);
    assert.deepEqual([code, stdout], [EXIT.wrongUse, ''], line);
  }
});

test('a copy uses the TLS flags for the one side that does not start with http://', async () => {
  await using plain = await serveMember();
  await using secured = await serveMember(loadSecurity(TLS));
  await cli(['put', 'k', 'v', '--endpoints', plain.address]);
  const tls = ['--ca', TLS.ca, '--cert', TLS.cert, '--key', TLS.key];
  const { stdout, stderr } = await cli(['copy', `http://${plain.address}`, secured.address, ...tls]);
  assert.equal(stdout, 'copied 1 key\n', stderr);
});

test('studio accepts --exec-timeout with --solution, which reads its command from the directory', async () => {
  await cli(['lab', 'new', 'rpc', 'solution']);
  const { stderr } = await cli(['studio', '--solution', 'solution', '--exec-timeout', '30', '--test', 'missing']);
  assert.match(stderr, /has no test 'missing'/);
});

test('only --all deletes every key', async () => {
  await using store = await connect(served.address);
  const script = (text) => ({ input: async () => text });
  for (const [words, changes] of [[['del', '--all']], [['txn'], script('then del --all')]]) {
    await store.put('kept', '1');
    for (const refused of [['', '--prefix'], ['--prefix'], ['', '--range', 'z'], ['a', '--range', ''], ['--all=no']])
      assert.equal((await cli(['del', ...refused])).code, EXIT.wrongUse);
    assert.equal((await cli(['txn'], script('then del "" --prefix'))).code, EXIT.wrongUse);
    assert.equal((await store.get('kept'))?.valueText, '1');
    assert.equal((await cli(words, changes)).code, EXIT.ok);
    assert.equal(await store.count({ prefix: '' }), 0);
  }
});
