import { schemesOf } from '../../runtimes/host/net/endpoint.ts';
import { argumentWords, flagWords, shellLine } from '../../runtimes/host/shell/words.ts';
import type { Suggestions } from '../../store/health/finding.ts';
import type { Arguments } from '../arguments.ts';

const CONNECTION_FLAGS = ['endpoints', 'ca', 'cert', 'key', 'crl', 'user', 'config'];

/** Builds the commands that errors and hints suggest, so that they reach the same cluster as the same user. */
export class SuggestedCommands implements Suggestions {
  readonly #given: Arguments;

  constructor(given: Arguments) {
    this.#given = given;
  }

  /**
   * Formats a suggested client command, with the connection flags that the user typed. Settings from the environment
   * are not added, because they apply to the suggested command anyway.
   */
  client(command: string): string {
    return this.#withTyped(command, CONNECTION_FLAGS);
  }

  /** Like `client`, for a command that also works on a data directory. */
  onStore(command: string): string {
    return this.#withTyped(command, ['data', ...CONNECTION_FLAGS]);
  }

  /** Like `onStore`, for a command that accepts `--namespace`. */
  inNamespace(command: string): string {
    return this.#withTyped(command, ['namespace', 'data', ...CONNECTION_FLAGS]);
  }

  #withTyped(command: string, names: readonly string[]): string {
    const flags = this.#given.typedWords(names);
    const suffix = flags.length === 0 ? '' : ` ${shellLine(flags)}`;
    // Flags must come before `--`.
    return `coterie ${command.replace(/(?= (?:--|"--") )|$/, () => suffix)}`;
  }

  help(command: string): string {
    return `coterie ${command} --help`;
  }

  join(address: string, replaces?: string): string {
    return this.serve([
      ...flagWords('join', address),
      ...(replaces === undefined ? [] : flagWords('replace', replaces)),
    ]);
  }

  discard(group: number, node: string): string {
    return this.client(shellLine(['shards', 'discard', String(group), ...argumentWords([node])]));
  }

  /**
   * Formats a suggested `serve` command. `--cert` and `--key` get the placeholder FILE, because a new member needs its
   * own certificate and not this client's.
   */
  serve(flags: readonly string[], usesTls: boolean = this.#usesTls()): string {
    const tls = usesTls
      ? [...flagWords('ca', this.#given.text('ca') ?? 'FILE'), '--cert', 'FILE', '--key', 'FILE']
      : [];
    return `coterie serve ${shellLine([...flags, ...tls, ...this.#given.words(['crl', 'user'])])}`;
  }

  /**
   * Formats a suggested `etcdctl defrag` command. etcdctl does not read our environment variables or config file, so
   * connection settings from those are written as flags too.
   */
  defragment(address: string): string {
    const ca = this.#given.text('ca');
    const flags = [...(ca === undefined ? [] : flagWords('cacert', ca)), ...this.#given.words(['cert', 'key', 'user'])];
    const endpoint = this.#usesTls() ? address.replace(/^(?:https:\/\/)?/, 'https://') : address;
    return shellLine(['etcdctl', ...flagWords('endpoints', endpoint), ...flags, 'defrag']);
  }

  #usesTls(): boolean {
    const given = this.#given;
    return given.has('ca') || given.has('cert') || schemesOf(given.text('endpoints') ?? []).includes('https');
  }
}
