// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, it, type TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '../exports/coterie.ts';
import { VERSION } from '../kernel/version.ts';
import { UnavailableError, UnknownOutcomeError } from '../store/api/calls/errors.ts';
import { RangeResponse } from '../store/api/kv_pb.ts';
import { type EtcdServer, serveEtcd } from '../store/server/etcd.ts';
import { FakeMember } from '../store/server/member/fake-member.fixture.ts';
import { allCommands } from './commands/index.ts';
import { run } from './run.ts';
import type { Terminal } from './terminal.ts';

interface Printed {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

let member: FakeMember;
let server: EtcdServer;

/** Runs a command line in this process against the test's store, and interrupts it after `writes` writes to stdout. */
async function coterie(typed: readonly string[], input = '', writes = Number.POSITIVE_INFINITY): Promise<Printed> {
  const stdout: Buffer[] = [];
  const enough = Promise.withResolvers<void>();
  let stderr = '';
  const terminal: Terminal = {
    env: { COTERIE_ENDPOINTS: server.address },
    write: async (chunk) => {
      if (stdout.push(Buffer.from(chunk)) === writes) enough.resolve();
    },
    warn: (line) => {
      stderr += `${line}\n`;
    },
    isTty: false,
    progress: () => {},
    input: async () => input,
    interrupted: () => enough.promise,
    notifyParent: () => {},
  };
  const code = await run(typed, terminal);
  return { code, stdout: Buffer.concat(stdout).toString('latin1'), stderr };
}

/** Returns the output of a command line that must succeed. */
async function printed(typed: readonly string[], input = ''): Promise<string> {
  const { code, stdout, stderr } = await coterie(typed, input);
  assert.deepEqual({ code, stderr }, { code: 0, stderr: '' });
  return stdout;
}

async function refused(typed: readonly string[], code: number, message: string, input = ''): Promise<void> {
  assert.deepEqual(await coterie(typed, input), { code, stdout: '', stderr: `coterie: ${message}\n` });
}

describe('the command line', () => {
  before(async () => {
    member = new FakeMember();
    server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  });

  after(() => server.close());

  it('watches until it is interrupted', async () => {
    await printed(['put', 'watched/a', '1']);
    const lines = coterie(['watch', 'watched/', '--prefix', '--initial'], '', 3);
    const json = coterie(['watch', 'watched/a', '--initial', '--json'], '', 1);
    const { type, key, value } = JSON.parse((await json).stdout);
    assert.deepEqual([type, key, value], ['put', 'watched/a', '1']);
    await printed(['put', 'watched/b', '2']);
    await printed(['del', 'watched/a']);
    const stdout = 'put\twatched/a\t1\nput\twatched/b\t2\ndelete\twatched/a\n';
    assert.deepEqual(await lines, { code: 0, stdout, stderr: '' });
  });

  it('suggests a flag when a watch needs compacted history', async () => {
    const { revision } = JSON.parse(await printed(['put', 'compacted', '1', '--json']));
    await printed(['compact', String(revision)]);
    const { stderr } = await coterie(['watch', 'compacted', '--rev', '1']);
    assert.match(stderr, /is compacted; .* or pass --initial\n$/);
  });

  it('grants a lease, ties a key to it, keeps it alive and revokes it', async () => {
    const id = (await printed(['lease', 'grant', '60'])).trim();
    assert.match(id, /^[0-9a-f]{16}$/);
    await printed(['put', 'leased', 'v', '--lease', id]);
    assert.equal(await printed(['lease', 'list']), `${id}\n`);
    assert.match(await printed(['lease', 'ttl', id]), /^(59|60) s of 60 s\nleased\n$/);
    assert.equal(await printed(['lease', 'keep-alive', id, '--once']), '60 s from now\n');
    assert.match(await printed(['lease', 'revoke', id]), /^revision \d+\n$/);
    assert.equal(await printed(['get', 'leased']), '');
    const gone = `lease ${id} not found: it has expired, was revoked, or was never granted`;
    await refused(['lease', 'ttl', id], 1, gone);
    await refused(['lease', 'keep-alive', id], 1, gone);
    await refused(['lease', 'ttl', 'xyz'], 2, "a lease ID must be hexadecimal, as printed by 'lease grant': got 'xyz'");
  });

  it('adds jobs to a queue, counts and lists them', async () => {
    const id = (await printed(['queue', 'add', 'mail', '{"to":"ada"}'])).trim();
    assert.equal(await printed(['queue', 'add', 'mail', '"later"', '--id', 'x', '--delay', '60']), 'x\n');
    assert.equal(await printed(['queue', 'counts', 'mail']), 'waiting\t1\ndelayed\t1\nactive\t0\nfailed\t0\n');
    assert.equal(await printed(['queue', 'list', 'mail']), `${id}\twaiting\t0\t{"to":"ada"}\nx\tdelayed\t0\t"later"\n`);
    const [job] = (await printed(['queue', 'list', 'mail', '--state', 'delayed', '--json'])).split('\n');
    assert.partialDeepStrictEqual(JSON.parse(job ?? ''), {
      id: 'x',
      state: 'delayed',
      value: 'later',
      attempts: 0,
      error: null,
    });
    assert.equal(await printed(['queue', 'retry', 'mail']), '0\n');
    assert.equal(await printed(['queue', 'discard', 'mail', '--json']), '{"discarded":0}\n');
    await refused(
      ['queue', 'add', 'mail', 'ada'],
      2,
      `VALUE must be JSON, such as '{"to":"ada"}' or '"some text"': got 'ada'`,
    );
  });

  // The build copies the top-level help. docs/reference/cli.md has every command's text, so two pages suffice to check
  // the layout.
  it('prints help that matches the golden file', async (t: TestContext) => {
    const pages = [await printed(['--help']), await printed(['lease', '--help']), await printed(['get', '--help'])];
    const golden = fileURLToPath(new URL('./golden/help.txt', import.meta.url));
    t.assert.fileSnapshot(Buffer.from(pages.join(`${'-'.repeat(80)}\n`), 'latin1').toString(), golden, {
      serializers: [String],
    });
  });

  it('has help for every command', async () => {
    for (const { name } of await allCommands())
      assert.ok((await printed([...name.split(' '), '--help'])).includes(`coterie ${name}`), name);
  });

  it('reports its version', async () => {
    assert.match(await printed(['--version']), /^coterie \d+\.\d+\.\d+\n$/);
  });

  it('reports usage errors', async () => {
    await refused([], 2, "missing command: try 'coterie up' or 'coterie --help'");
    await refused(['ptu', 'a', 'b'], 2, "unknown command 'ptu': did you mean 'put'?");
    await refused(['frobnicate'], 2, "unknown command 'frobnicate': see 'coterie --help'");
    await refused(['membre'], 2, "unknown command 'membre': did you mean 'member'?");
    await refused(['call', 'gte'], 2, "unknown command 'call gte': did you mean 'call get'?");
    await refused(['call', 'frobnicate'], 2, "unknown command 'call frobnicate': see 'coterie call --help'");
    await refused(['call', 'nothing'], 2, "unknown command 'call nothing': see 'coterie call --help'");
    await refused(['--jsn', 'put'], 2, "flags must follow the command: got '--jsn'; see 'coterie --help'");
    await refused(
      ['--name', 'a', '--data-dir=a.etcd'],
      2,
      "flags must follow the command: got '--name'; for etcd's flags, run 'coterie etcd'",
    );
    await refused(['snapshot', 'save', 'a.db'], 2, "unknown command 'snapshot save': see 'coterie snapshot --help'");
    await refused(['GET', 'a'], 2, "unknown command 'GET': did you mean 'get'?");
    await refused(['lease', 'keepalive'], 2, "unknown command 'lease keepalive': did you mean 'lease keep-alive'?");
    await refused(['constructor'], 2, "unknown command 'constructor': see 'coterie --help'");
    await refused(['--version', 'put'], 2, '--version takes no arguments and no flags');
    await refused(['get', 'a', '--limit', '-1'], 2, "--limit must be an integer of at least 1: got '-1'");
    await refused(
      ['put', 'a', 'caf\ufffd'],
      2,
      "'caf\ufffd' is not valid UTF-8: pass binary keys and values in hexadecimal, with --hex",
    );
    await refused(
      ['put', 'a', 'abc', '--hex'],
      2,
      "with --hex, KEY must have two hexadecimal digits per byte, such as 00ff: got 'a'",
    );
    await refused(
      ['put', 'a'],
      2,
      'put takes KEY and VALUE: VALUE is missing; to read it from a pipe or a file, pass --stdin',
    );
    await refused(['status', 'a'], 2, "status takes no arguments: unexpected 'a'");
    await refused(
      ['status', '--endpoint', 'x:1'],
      2,
      "unknown flag '--endpoint': did you mean --endpoints? Valid flags: --endpoints, --ca, --cert, --key, --crl, --user, --config, --json, --help",
    );
    await refused(['get', 'a', '--prefix', '--range', 'b'], 2, '--prefix cannot be combined with --range');
    await refused(['get', ''], 2, "KEY must not be empty: to select every key, use '' --prefix");
    await refused(['put', '', 'v'], 2, 'KEY must not be empty');
    await refused(
      ['get', 'a', '--consistency', 'eventual'],
      2,
      "--consistency must be linearizable or stale: got 'eventual'",
    );
    await refused(['get', 'a', '--rev', '0'], 2, "--rev must be an integer of at least 1: got '0'");
    await refused(['compact', 'x'], 2, "REVISION must be an integer of at least 1: got 'x'");
    await refused(
      ['get', 'a', '--endpoints', 'localhost'],
      2,
      "an endpoint must be host:port, such as 127.0.0.1:2379: got 'localhost'",
    );
    await refused(
      ['txn', '--file', '/nonexistent'],
      1,
      "cannot read the transaction: ENOENT: no such file or directory, open '/nonexistent'",
    );
  });

  it('accepts every common way to ask for help', async () => {
    const overview = await printed(['--help']);
    for (const typed of [['-h'], ['help'], ['help', '--help']]) assert.equal(await printed(typed), overview);
    const put = await printed(['put', '--help']);
    for (const typed of [
      ['put', '-h'],
      ['help', 'put'],
    ])
      assert.equal(await printed(typed), put);
    assert.match(await printed(['help', 'member', 'list']), /Usage: coterie member list/);
    const group = await printed(['call', '--help']);
    for (const typed of [
      ['call', '-h'],
      ['help', 'call'],
      ['call', '--semantics', 'maybe', '--help'],
    ]) {
      assert.equal(await printed(typed), group);
    }
    const alone = { code: 2, stdout: '', stderr: `coterie: call needs a subcommand\n\n${group}` };
    for (const typed of [['call'], ['call', '--semantics', 'maybe']]) assert.deepEqual(await coterie(typed), alone);
    await refused(['help', 'call', 'gte'], 2, "unknown command 'call gte': did you mean 'call get'?");
    await refused(['help', 'ptu'], 2, "unknown command 'ptu': did you mean 'put'?");
  });

  it('prints errors as JSON', async () => {
    const jsonOf = async (typed: readonly string[]): Promise<unknown> => {
      const { code, stdout, stderr } = await coterie([...typed, '--json']);
      assert.equal(stdout, '');
      return { exit: code, ...JSON.parse(stderr) };
    };
    assert.deepEqual(await jsonOf(['get', 'a', '--rev', '99']), {
      exit: 1,
      code: 'futureRevision',
      message: "etcdserver: mvcc: required revision is a future revision: 'coterie status' shows the current revision",
    });
    const wrong = {
      exit: 2,
      code: 'wrongUse',
      message: 'put takes KEY and VALUE: VALUE is missing; to read it from a pipe or a file, pass --stdin',
    };
    assert.deepEqual(await jsonOf(['put', 'a']), wrong);
    const incomplete = "call needs a subcommand: see 'coterie call --help'";
    assert.deepEqual(await jsonOf(['call']), { exit: 2, code: 'wrongUse', message: incomplete });
  });

  it('says how to start a store when there is none', async () => {
    const message = "cannot connect to 127.0.0.1:1: start a store with 'coterie up', or set --endpoints";
    for (const typed of [['put', 'a', 'b'], ['get', 'a'], ['del', 'a'], ['status'], ['member', 'list']]) {
      await refused([...typed, '--endpoints', '127.0.0.1:1'], 1, message);
    }
  });
});

describe('the commands', () => {
  beforeEach(async () => {
    member = new FakeMember();
    server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  });

  afterEach(() => server.close());

  it('put, get and delete', async () => {
    assert.equal(await printed(['put', 'greeting', 'hello']), 'revision 2\n');
    assert.equal(await printed(['put', 'greeting/2', 'again', '--json']), '{"revision":3}\n');
    assert.equal(await printed(['get', 'greeting']), 'hello\n');
    assert.equal(await printed(['get', 'missing']), '');
    assert.equal(await printed(['get', 'gr', '--prefix']), 'greeting\thello\ngreeting/2\tagain\n');
    assert.equal(await printed(['get', '', '--prefix', '--keys-only']), 'greeting\ngreeting/2\n');
    assert.equal(await printed(['get', 'a', '--range', 'greeting/2']), 'greeting\thello\n');
    assert.equal(
      await printed(['get', 'gr', '--prefix', '--limit', '1', '--consistency', 'stale']),
      'greeting\thello\n',
    );
    assert.equal(
      await printed(['get', 'greeting', '--rev', '1', '--json']),
      '{"revision":3,"count":0,"more":false,"kvs":[]}\n',
    );
    assert.equal(await printed(['del', 'gr', '--prefix']), 'deleted 2\n');
    assert.equal(await printed(['del', 'greeting', '--json']), '{"deleted":0,"revision":4}\n');
    assert.equal(await printed(['put', '--', '-key', '--value']), 'revision 5\n');
  });

  it('print bytes as they are, and JSON in base64 too', async () => {
    const bytes = Uint8Array.of(0xff, 0, 10, 0xc3);
    await member.call({
      type: 'put',
      key: Buffer.from('k'),
      value: bytes,
      lease: 0n,
      previous: false,
      ignoreValue: false,
      ignoreLease: false,
    });
    assert.equal(await printed(['get', 'k']), '\xff\0\n\xc3\n');
    assert.equal(await printed(['get', '6b', '--hex']), 'ff000ac3\n');
    assert.deepEqual(JSON.parse(await printed(['get', 'k', '--json'])), {
      revision: 2,
      count: 1,
      more: false,
      kvs: [
        {
          key: 'k',
          keyBase64: 'aw==',
          valueBase64: '/wAKww==',
          createRevision: 2,
          modRevision: 2,
          version: 1,
          lease: '0',
        },
      ],
    });
  });

  it('take and print bytes of any kind in hexadecimal', async () => {
    for (const key of ['ff00', 'ff01', 'ff02']) await printed(['put', key, 'C3', '--hex']);
    assert.equal(await printed(['get', 'ff', '--prefix', '--hex']), 'ff00\tc3\nff01\tc3\nff02\tc3\n');
    assert.equal(await printed(['get', 'ff00', '--range', 'ff02', '--keys-only', '--hex']), 'ff00\nff01\n');
    assert.equal(await printed(['del', 'ff01', '--hex']), 'deleted 1\n');
  });

  it('report how many keys there are, and at which revision, whatever the limit', async () => {
    for (const key of ['a', 'b', 'c']) await printed(['put', key, '']);
    const jsonOf = async (...flags: string[]): Promise<unknown> => {
      const { kvs, ...rest } = JSON.parse(await printed(['get', '', '--prefix', '--json', ...flags]));
      return { ...rest, keys: kvs.map(({ key }: { readonly key: string }) => key) };
    };
    assert.deepEqual(await jsonOf('--limit', '2'), { revision: 4, count: 3, more: true, keys: ['a', 'b'] });
    assert.deepEqual(await jsonOf('--limit', '3'), { revision: 4, count: 3, more: false, keys: ['a', 'b', 'c'] });
    assert.deepEqual(await jsonOf('--rev', '2'), { revision: 4, count: 1, more: false, keys: ['a'] });
    const stale = { revision: 4, count: 3, more: false, keys: ['a', 'b', 'c'] };
    assert.deepEqual(await jsonOf('--consistency', 'stale'), stale);
  });

  it('execute a transaction from stdin', async () => {
    const script = 'if version lock = 0\nthen put lock "me too"\nelse get lock\n';
    assert.equal(await printed(['txn'], script), 'then, at revision 2\nput\n');
    assert.equal(await printed(['txn'], script), 'else, at revision 2\nlock\tme too\n');
    assert.equal(
      await printed(['txn', '--json'], 'then del lock\n'),
      '{"succeeded":true,"revision":3,"results":[{"type":"delete","deleted":1}]}\n',
    );
    await refused(
      ['txn'],
      1,
      'etcdserver: duplicate key given in txn request (key "a"): a transaction may write each key only once',
      'then put a 1\nthen put a 2',
    );
  });

  it('copy what another store holds', async () => {
    const elsewhere = new FakeMember();
    elsewhere.standing = { clusterId: 4n };
    const other = await serveEtcd({ member: elsewhere, host: '127.0.0.1', port: 0 });
    try {
      await using store = connect(other.address);
      for (let n = 0; n < 150; n += 1) await store.put(`k${n}`, Uint8Array.of(0xff, n));
      await printed(['put', 'own', 'stays']);
      assert.equal((await coterie(['copy', other.address, '--accept-lower-tokens'])).stdout, 'copied 150 keys\n');
      assert.equal(await printed(['get', '6b313439', '--hex']), 'ff95\n');
      assert.equal(await printed(['get', 'own']), 'stays\n');
    } finally {
      await other.close();
    }
    const nobody = await coterie(['copy', '127.0.0.1:1']);
    assert.deepEqual([nobody.code, nobody.stdout], [1, '']);
    assert.match(nobody.stderr, /^coterie: cannot connect to 127\.0\.0\.1:1/);
  });

  it('do not copy a store into itself', async () => {
    await refused(
      ['copy', server.address],
      2,
      `the source, ${server.address}, and the destination are the same store: name the destination with --endpoints (--endpoints is set by $COTERIE_ENDPOINTS)`,
    );
  });

  it('compact, and report a read of a compacted revision', async () => {
    for (const value of ['one', 'two']) await printed(['put', 'k', value]);
    assert.equal(await printed(['compact', '3']), 'compacted before 3\n');
    await refused(
      ['get', 'k', '--rev', '2'],
      1,
      'etcdserver: mvcc: required revision has been compacted: use a later revision',
    );
    await refused(
      ['get', 'k', '--rev', '9'],
      1,
      "etcdserver: mvcc: required revision is a future revision: 'coterie status' shows the current revision",
    );
  });

  it('report status and members', async () => {
    assert.equal(
      await printed(['status']),
      `MEMBER  CLIENTS          ROLE    LEADER  ROUND  REVISION  SIZE    VERSION
fake    ${server.address.padEnd(15)}  leader  fake    7      1         0.0 MB  ${VERSION}

healthy: all members are reachable, and the cluster tolerates 0 failures
`,
    );
    assert.equal(
      await printed(['member', 'list']),
      `ID                MEMBER  PEERS           CLIENTS         KIND
feedfacecafebeef  fake    127.0.0.1:2380  127.0.0.1:2379  voter
`,
    );
  });

  it('distinguish "not executed" from "unknown" by their exit code', async () => {
    member.instead = async () => {
      throw new UnavailableError('overloaded');
    };
    const unavailable = await coterie(['put', 'a', 'b']);
    assert.equal(unavailable.code, 1);
    assert.match(unavailable.stderr, /^coterie: not executed, .*overloaded\n$/);
    member.instead = async () => {
      throw new UnknownOutcomeError('the leader died');
    };
    const unknown = await coterie(['put', 'a', 'b']);
    assert.equal(unknown.code, 3);
    assert.match(unknown.stderr, /^coterie: the outcome is unknown: .*only if it is conditional or idempotent\n$/);
  });

  it('report the reachable members of a cluster without a quorum', async () => {
    const others = ['b', 'c'].map((name, index) => ({
      id: BigInt(index + 1),
      name,
      peerAddress: '',
      clientAddress: '127.0.0.1:1',
      learner: false,
    }));
    // Use the test server's address, so that the test never contacts whatever listens on port 2379 of this machine.
    const self = member.status().members.map((one) => ({ ...one, clientAddress: server.address }));
    member.standing = { members: [...self, ...others], leader: null, leaderId: 0n };
    member.instead = async () => {
      throw new UnavailableError('no leader');
    };
    const lack =
      'fake sees no quorum: 1 of 3 members reachable from here, 2 required. The others may have one: check b and c, and start those that are down';
    await refused(['put', 'a', 'b'], 1, `${lack}; nothing was changed`);
    member.instead = async () => {
      throw new UnknownOutcomeError('no answer');
    };
    const meaning =
      'the write may have been executed, or may still be, so repeat it only if it is conditional or idempotent';
    await refused(['put', 'a', 'b'], 3, `the outcome is unknown: ${lack}; ${meaning}`);
    // A member that serves a linearizable read has a quorum, whichever members this command reaches.
    member.instead = async (request) => {
      if (request.type === 'put') throw new UnavailableError('no leader');
      return RangeResponse.of();
    };
    const { code, stderr } = await coterie(['put', 'a', 'b']);
    assert.equal(code, 1);
    assert.doesNotMatch(stderr, /quorum/);
  });
});
