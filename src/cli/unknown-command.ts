import { UsageError } from './command.ts';
import { allCommands, commandsOf } from './commands/index.ts';
import { didYouMean, type Synonyms, similarNames } from './output/similar-names.ts';

/** What users of Redis, etcdctl and other tools type, by the command line that does it here. */
export const COMMAND_SYNONYMS: Synonyms = {
  serve: ['start', 'server'],
  put: ['set', 'write', 'create', 'insert', 'update', 'getset'],
  'put KEY VALUE --ttl DURATION': ['setex', 'psetex', 'expire', 'pexpire'],
  'put KEY VALUE --if-absent': ['setnx'],
  get: ['read', 'cat', 'exists', 'mget'],
  'get PREFIX --prefix': ['range'],
  'get PREFIX --prefix --keys-only': ['keys', 'scan', 'ls', 'list'],
  del: ['delete', 'rm', 'remove', 'unlink', 'getdel'],
  incr: ['increment'],
  'incr KEY --by N': ['incrby'],
  'incr KEY --by=-1': ['decr', 'decrby', 'decrement'],
  txn: ['multi', 'exec', 'transaction', 'mset', 'cas'],
  watch: ['subscribe', 'psubscribe', 'monitor'],
  'lease ttl': ['ttl', 'pttl'],
  collection: ['hset', 'hget', 'hgetall', 'hdel'],
  'queue add': ['lpush', 'rpush', 'xadd', 'enqueue'],
  'queue work': ['lpop', 'rpop', 'blpop', 'brpop', 'xread', 'dequeue'],
  'queue counts': ['llen'],
  status: ['ping', 'info', 'health', 'endpoint', 'cluster', 'dbsize', 'stats'],
  backup: ['save', 'bgsave', 'dump'],
  compact: ['compaction'],
  copy: ['make-mirror'],
  user: ['acl'],
  protocols: ['catalogue', 'catalog'],
  check: ['model-check'],
  sim: ['simulate', 'simulation'],
  ask: ['question', 'questions'],
  studio: ['quiz', 'quizzes', 'lesson', 'lessons'],
  lab: ['course'],
  '--version': ['version'],
};

/** The same for subcommands. A group is offered only those that it has. */
const SUBCOMMAND_SYNONYMS: Synonyms = {
  list: ['ls'],
  get: ['show', 'info'],
  put: ['set'],
  add: ['create', 'new', 'push'],
  new: ['create', 'init', 'start'],
  grant: ['create', 'grant-role', 'grant-permission'],
  revoke: ['rm', 'del', 'delete', 'remove', 'revoke-role', 'revoke-permission'],
  remove: ['rm', 'del', 'delete'],
  delete: ['rm', 'del', 'remove'],
  cancel: ['rm', 'del', 'delete', 'remove'],
  ttl: ['timetolive'],
  'keep-alive': ['renew'],
  passwd: ['password'],
  disarm: ['clear'],
  test: ['grade', 'check'],
};

/** Commands of etcdctl that it can run against a member, and that this program lacks. */
const ETCDCTL_ADVICE: ReadonlyMap<string, string> = new Map([
  ['snapshot save', "use 'etcdctl snapshot save FILE' or 'coterie backup FILE'"],
  ['defrag', "it is never needed, but 'etcdctl defrag' works"],
  ['move-leader', "use 'etcdctl move-leader ID'"],
]);

/** Returns the error for a command line whose first word is no command, or whose second is no subcommand of it. */
export async function unknownCommand(first: string, second: string): Promise<UsageError> {
  const subcommands = (await commandsOf(first)).map(({ name }) => name.slice(first.length + 1));
  const isGroup = subcommands.length > 0;
  const typed = isGroup ? `${first} ${second}` : first;
  const similar = isGroup ? similarSubcommands(first, second, subcommands) : await similarCommands(first);
  const hint =
    ETCDCTL_ADVICE.get(typed) ??
    didYouMean(similar.map((name) => `'${name}'`)) ??
    `see 'coterie ${isGroup ? `${first} ` : ''}--help'`;
  return new UsageError(`unknown command '${typed}': ${hint}`);
}

async function similarCommands(typed: string): Promise<string[]> {
  const word = typed.toLowerCase();
  const equivalent = Object.entries(COMMAND_SYNONYMS).find(([, synonyms]) => synonyms.includes(word));
  if (equivalent !== undefined) return [equivalent[0]];
  const names = (await allCommands()).map(({ name }) => name);
  const firstWords = names.map((name) => name.replace(/ .*/, ''));
  const subcommands = firstWords.includes(word) ? [] : names.filter((name) => name.endsWith(` ${word}`));
  return subcommands.length > 0 ? subcommands : similarNames(typed, firstWords);
}

function similarSubcommands(group: string, typed: string, names: readonly string[]): string[] {
  // A group with a command of its own, such as `shards`, lists with that command.
  if (names.includes('') && ['list', 'ls', 'show', 'status'].includes(typed)) return [group];
  return similarNames(typed, names, SUBCOMMAND_SYNONYMS).map((name) => `${group} ${name}`.trim());
}
