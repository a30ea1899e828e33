/** Steps shared by restores from a file and from a continuous backup. */
import { pluralize } from '../../../kernel/text/pluralize.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { splitList } from '../../../runtimes/host/net/endpoint.ts';
import { shellLine } from '../../../runtimes/host/shell/words.ts';
import { describeRetention } from '../../../store/api/calls/member-warnings.ts';
import { UNKNOWN_LEASE_TTL_SECONDS } from '../../../store/backup/file/lease-conversion.ts';
import { connectDestination, restoreInto } from '../../../store/backup/restore/restore-into.ts';
import {
  type FoundContents,
  type RestoreContents,
  restoreLeases,
} from '../../../store/backup/restore/restored-leases.ts';
import type { ConnectOptions } from '../../../store/client/connection.ts';
import { connect } from '../../../store/facade/connect.ts';
import type { Arguments } from '../../arguments.ts';
import { UsageError } from '../../command.ts';
import type { Plan } from '../../flags/restore-plan.ts';
import { warnOfStartRevision } from '../../flags/start-revision.ts';
import { parseConnectOptions } from '../../flags/store-access.ts';
import { diagnose } from '../../output/diagnosis.ts';
import { printResult, printWarning } from '../../output/json.ts';
import { describeBytes, ProgressLine } from '../../output/progress-line.ts';
import type { Terminal } from '../../terminal.ts';

export interface WriteOptions {
  /** Description of the restored data, printed after the word "restored". */
  readonly what: string;
  /** Age of the restored data, printed after "That moment is". Null if the source records no time. */
  readonly age: string | null;
  /** Revision at which the restored store starts. */
  readonly revision: number;
  /** Whether the operator already knows that the store's revisions have more than 14 digits. */
  readonly isLongExpected: boolean;
}

export interface Report {
  readonly json: Record<string, unknown>;
  readonly text: string;
}

/** The unit in which a phase counts its progress. Default: bytes. */
const UNITS: Readonly<Record<string, string>> = { splitting: 'ranges', 'full backup': 'parts', changes: 'segments' };

export class RestoreRun implements Disposable {
  readonly given: Arguments;
  readonly terminal: Terminal;
  readonly plan: Plan;
  readonly progress: ProgressLine;

  constructor(given: Arguments, terminal: Terminal, plan: Plan) {
    this.given = given;
    this.terminal = terminal;
    this.plan = plan;
    this.progress = new ProgressLine(terminal, given.has('json'));
  }

  /** Whether the other members are restored by separate invocations, which must produce identical data. */
  get isOneOfSeveral(): boolean {
    return this.plan.directories.size < this.plan.members.size;
  }

  readonly onProgress = (phase: string, done: number, total: number | null): void => {
    const unit = UNITS[phase];
    this.progress.update(
      () => `${phase}: ${unit === undefined ? describeBytes(done, total) : `${done} of ${total} ${unit}`}`,
    );
  };

  /**
   * Returns the error for a per-member restore that lacks the `flags` that make all members start at the same revision.
   */
  needsSameRevision(flags: string): UsageError {
    const orCopy = this.given.has('cluster') ? ', or omit --name and copy the restored directories to them' : '';
    return new UsageError(
      `all members must start at the same revision: add ${flags} here and on the other machines${orCopy}`,
    );
  }

  warn(message: string): void {
    printWarning(this.given, this.terminal, message);
  }

  print({ json, text }: Report): Promise<number> {
    this.terminal.progress(null);
    return printResult(this.given, this.terminal, json, text);
  }

  /**
   * Fails early, before the backup is read, if a target directory is not empty or the target cluster is unreachable.
   * Returns the id of the cluster of `--into`, or null without that flag.
   */
  async checkTarget(): Promise<bigint | null> {
    const into = this.given.text('into');
    if (into === undefined) {
      await (await importServer()).checkDirectories(this.plan);
      return null;
    }
    const [endpoints, options] = [splitList(into), this.#connectOptions(into)];
    await using store = connect(endpoints, options);
    try {
      return (await store.status()).clusterId;
    } catch (error) {
      throw await diagnose(error, endpoints, options);
    }
  }

  /** Creates the data directories, or fills the cluster of `--into`. */
  async write(found: FoundContents, options: WriteOptions): Promise<Report & { readonly clusterId: bigint }> {
    // Each step of a restore into a cluster is retried for a minute, so check first that the cluster is reachable.
    const targetId = await this.checkTarget();
    const { unknownLeases, ...contents } = await restoreLeases(found);
    const leases = describeUnknownLeases(unknownLeases);
    const report =
      targetId === null
        ? await this.#writeDirectories(contents, options, leases)
        : { ...(await this.#writeCluster(contents, options, leases)), clusterId: targetId };
    return { ...report, json: { ...report.json, unknownLeases } };
  }

  [Symbol.dispose](): void {
    this.progress[Symbol.dispose]();
  }

  async #writeDirectories(
    { state }: RestoreContents,
    { what, age, revision, isLongExpected }: WriteOptions,
    leases: string,
  ): Promise<Report & { readonly clusterId: bigint }> {
    const { members, directories, starts, suitsOpen } = this.plan;
    const server = await importServer();
    const id = await server.restore(state, { members, directories, revision, onProgress: this.onProgress });
    warnOfStartRevision(this.given, this.terminal, revision, { isLongExpected });
    const clusterId = BigInt(`0x${id}`);
    const lines = starts.map((words) => `  coterie ${shellLine(words)}\n`).join('');
    const how = 'with this command, plus any other flags that you used before';
    const embedded = `An embedded store is ready for open() in ${printable([...directories.values()].join(', '))}`;
    const start = suitsOpen ? `${embedded}.\nTo run a server instead, start it ${how}` : `Start it ${how}`;
    return {
      clusterId,
      json: { clusterId, revision, data: Object.fromEntries(directories) },
      text: `restored ${what} as cluster ${id}, at revision ${revision}${ageSentence(age)}\n${leases}${start}:\n${lines}`,
    };
  }

  async #writeCluster(
    { source }: RestoreContents,
    { what, age, revision, isLongExpected }: WriteOptions,
    leases: string,
  ): Promise<Report> {
    const { given, onProgress } = this;
    const into = given.text('into') ?? '';
    await using destination = connectDestination(splitList(into), this.#connectOptions(into));
    const restored = await restoreInto(source, destination, { revision, onProgress });
    if (restored.revision < revision && (given.has('revision') || given.has('bump-revision'))) {
      const why = `this run finished an interrupted restore, which had already chosen revision ${restored.revision}`;
      this.warn(`${why}. To start at revision ${revision}, restore into a new cluster`);
    }
    warnOfStartRevision(given, this.terminal, restored.revision, { isLongExpected });
    const { isAuthEnabled, retention } = restored;
    const history =
      retention === undefined
        ? ''
        : `The retention setting is now: ${describeRetention(retention)}. To change it, start the members with --keep-history\n`;
    const users =
      isAuthEnabled === null
        ? ''
        : `Users and roles are now those of the backup, and authentication is ${isAuthEnabled ? 'enabled' : 'disabled'}\n`;
    return {
      json: { revision: restored.revision },
      text: `restored ${what} into ${printable(into)}, at revision ${restored.revision}${ageSentence(age)}\n${leases}${users}${history}`,
    };
  }

  #connectOptions(into: string): ConnectOptions {
    return parseConnectOptions(this.given, this.terminal.env, splitList(into));
  }
}

/** Imported lazily, so that other commands do not load the storage engine. */
function importServer(): Promise<typeof import('../../../store/backup/restore/restore-directory.ts')> {
  return import('../../../store/backup/restore/restore-directory.ts');
}

function ageSentence(age: string | null): string {
  return age === null ? '' : `. That moment is ${age}`;
}

function describeUnknownLeases(count: number): string {
  if (count === 0) return '';
  const ttl = `${UNKNOWN_LEASE_TTL_SECONDS} seconds`;
  return `${pluralize(count, 'unknown lease')} got ${ttl}: the keys are kept, and expire unless a client renews their lease\n`;
}
