import { resolve } from 'node:path';
import { schemesOf, splitList } from '../../../runtimes/host/net/endpoint.ts';
import { withOfflineStore } from '../../../store/admin/offline-store.ts';
import { LONG_REVISION } from '../../../store/admin/start-revision.ts';
import {
  type CopyResult,
  copyStore,
  copyToNewDirectory,
  hasUsers,
  isSameStore,
} from '../../../store/backup/copy/copy.ts';
import { type CopyTarget, prepareTarget, raiseMember, raiseServer } from '../../../store/backup/copy/target.ts';
import { type ConnectOptions, connectNatively, toEndpoints } from '../../../store/client/connection.ts';
import { EmbeddedBackend } from '../../../store/embedded/member/embedded.ts';
import { holdsEtcdData } from '../../../store/etcd/etcd-data.ts';
import { ownerAfterMigration } from '../../../store/migrations/index.ts';
import { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, UsageError } from '../../command.ts';
import { parseStartRevision, REVISION_FLAGS, warnOfStartRevision } from '../../flags/start-revision.ts';
import { ENDPOINT_FLAGS, parseConnectOptions, parseEndpoints } from '../../flags/store-access.ts';
import { parseCredentials } from '../../flags/user.ts';
import { pluralize } from '../../output/columns.ts';
import { diagnose } from '../../output/diagnosis.ts';
import { printResult, printWarning } from '../../output/json.ts';
import { describeBytes, ProgressLine } from '../../output/progress-line.ts';
import type { Terminal } from '../../terminal.ts';

const OWN_TO_SOURCE = Object.entries(ENDPOINT_FLAGS).filter(([flag]) => flag !== 'endpoints');
const SOURCE_FLAGS = OWN_TO_SOURCE.map(([flag, about]) => [
  `from-${flag}`,
  { ...about, help: `Like --${flag}, but only for FROM` },
]);

const USERS_NOT_COPIED =
  'the source has users, which were not copied, and in a new store authentication is off. ' +
  'Create the users and roles before you admit clients, or restore a snapshot instead';

/** The source or the destination of a copy. */
interface Side extends CopyTarget {
  hasUsers(): Promise<boolean>;
}

export const copy: Command = {
  name: 'copy',
  summary: 'Copy all keys and leases between data directories, clusters and etcd',
  arguments: ['FROM'],
  optional: 'TO',
  flags: {
    ...REVISION_FLAGS,
    'accept-lower-tokens': { help: "Copy into an existing store even if it stays below FROM's revision" },
    ...ENDPOINT_FLAGS,
    ...Object.fromEntries(SOURCE_FLAGS),
  },
  notes: `
FROM and TO are each the client endpoints of a Coterie or etcd cluster (HOST:PORT,…), or the data directory of
a stopped single-member store. A missing TO directory is created. TO defaults to --endpoints.

The command copies the keys as of one revision, and the leases with their IDs and full TTLs. A key's deadline
becomes a lease for the time that it has left. It does not copy history or users.
An interrupted copy can be run again.

In a new directory, keys keep their revisions and versions. As after 'restore', the store starts above FROM's
revision, or at --revision, with its history compacted, which forces watchers to read again.

In an existing store, keys get new revisions, and keys that exist only there are kept. A Coterie store in which
no key was ever written is first raised above FROM's revision in the same way. Any other store, including every
etcd, is never compacted, and is refused if its revision is below FROM's: fencing tokens would fall, and resumed
watches would miss changes.

Both sides use the same TLS and user flags. If any --from-… flag is given, FROM uses only the --from-… flags.
If only one side uses TLS, start the address of the other with http://.

Example:

  $0 copy 127.0.0.1:2379 ./copied
`,
  async run(given, terminal) {
    const from = given.at(0);
    const [named] = given.from(1);
    if (named !== undefined && given.isTyped('endpoints'))
      throw new UsageError('--endpoints cannot be combined with TO: give only one');
    const to = named ?? parseEndpoints(given, terminal.env).join();
    if (named === undefined) toEndpoints(to); // or else a malformed address would be taken for a directory
    const remedy = named === undefined ? 'name the destination with --endpoints' : 'choose another TO';
    const same = new UsageError(`the source, ${from}, and the destination are the same store: ${remedy}`);
    if (resolve(from) === resolve(to)) throw same;
    const [sourceAccess, access] = parseAccess(given, terminal, from, to);
    for (const side of [from, to]) {
      if (!(await isNewDirectory(side)) || !(await holdsEtcdData(side))) continue;
      throw new CommandFailure(
        `"${side}" holds etcd's data, which Coterie cannot open: start etcd, and give its HOST:PORT instead`,
      );
    }
    const isNew = await isNewDirectory(to);
    const revisionFlag = Object.keys(REVISION_FLAGS).find((flag) => given.has(flag));
    if (!isNew && revisionFlag !== undefined)
      throw new UsageError(
        `--${revisionFlag} applies only to a copy into a new directory, but ${to} is an existing store`,
      );
    const copyFrom = async ({ store: source, status: one }: Side): Promise<CopyResult> => {
      using progress = new ProgressLine(terminal, given.has('json'));
      const show = (keys: number, bytes: number): void =>
        progress.update(() => `copying: ${pluralize(keys, 'key')}, ${describeBytes(bytes, null)}`);
      if (isNew) return await copyToNewDirectory(source, to, show, (revision) => parseStartRevision(given, revision));
      const acceptsLowerTokens = given.has('accept-lower-tokens');
      return await withSide(to, access, (target) => {
        if (isSameStore(one, target.status)) throw same;
        const prepare = (revision: number) => prepareTarget(target, revision, { acceptsLowerTokens });
        return copyStore(source, target.store, show, prepare);
      });
    };
    const done = await withSide(from, sourceAccess, async (source) => {
      const result = await copyFrom(source);
      if (await source.hasUsers()) printWarning(given, terminal, USERS_NOT_COPIED);
      return result;
    });
    if (done.startRevision !== undefined)
      warnOfStartRevision(given, terminal, done.startRevision, { isLongExpected: done.revision >= LONG_REVISION });
    const leases = done.leases === 0 ? '' : ` and ${pluralize(done.leases, 'lease')}`;
    return printResult(given, terminal, done, `copied ${pluralize(done.copied, 'key')}${leases}\n`);
  },
};

/** Returns the options for the source and for the destination. */
function parseAccess(given: Arguments, { env }: Terminal, from: string, to: string): [ConnectOptions, ConnectOptions] {
  const own = OWN_TO_SOURCE.flatMap(([flag]) => {
    const value = given.text(`from-${flag}`);
    return value === undefined ? [] : [[flag, value] as const];
  });
  if (own.length > 0)
    return [parseConnectOptions(new Arguments([], new Map(own)), {}, [from]), parseConnectOptions(given, env, [to])];
  const isPlain = (side: string): boolean => schemesOf(side).every((scheme) => scheme === 'http');
  // TLS flags are allowed with an http:// source or destination, as long as the other side uses TLS.
  const servers = [from, to].filter(isServer);
  const shared = parseConnectOptions(
    given,
    env,
    servers.every(isPlain) ? servers : servers.filter((side) => !isPlain(side)),
  );
  const optionsOf = (side: string): ConnectOptions => (isPlain(side) ? parseCredentials(given, env) : shared);
  return [optionsOf(from), optionsOf(to)];
}

function isServer(typed: string): boolean {
  return /^[\s,]*https?:\/\/|^[^/\\]*:\d/i.test(typed);
}

/** Returns whether the source or destination is a local directory that holds no store yet. */
async function isNewDirectory(typed: string): Promise<boolean> {
  return !isServer(typed) && (await ownerAfterMigration(typed)) === null;
}

async function withSide<T>(typed: string, access: ConnectOptions, use: (side: Side) => Promise<T>): Promise<T> {
  if (!isServer(typed)) {
    return withOfflineStore(typed, (one) =>
      use({
        store: new EmbeddedBackend(one),
        status: one.status(),
        raise: (revision) => raiseMember(one, revision),
        hasUsers: async () => one.auth.state.users.size > 0,
      }),
    );
  }
  const store = connectNatively(typed, access);
  const letProcessEnd = store.clock.keepProcess();
  try {
    const status = await store.status(undefined).catch(async (error) => {
      throw await diagnose(error, splitList(typed), access);
    });
    return await use({
      store,
      status,
      raise: (revision) => raiseServer(splitList(typed), access, revision),
      hasUsers: () => hasUsers(splitList(typed), access),
    });
  } finally {
    await store.close().finally(letProcessEnd);
  }
}
