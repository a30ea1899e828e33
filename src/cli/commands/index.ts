import type { Command } from '../command.ts';
import { withCrashRule } from '../../compat/cli/request-reply.ts';

/** A heading of the help, with its commands. */
export interface Section {
  readonly title: string;
  readonly commands: readonly Command[];
}

type Loader = () => Promise<readonly Command[]>;

/**
 * Functions that import each command, keyed by help heading and then by the first word of the command's name, in the
 * order of the help. Commands are loaded on demand, so that `put` does not wait for the model checker to load.
 */
const SECTIONS: Readonly<Record<string, Readonly<Record<string, Loader>>>> = {
  'Run a store': {
    serve: async () => [withCrashRule((await import('./serve.ts')).serve, 'request-reply-after-crash')],
    up: async () => [withCrashRule((await import('./up.ts')).up, 'request-reply-after-crash')],
    etcd: async () => [(await import('./etcd.ts')).etcd],
  },
  'Read and write keys': {
    put: async () => [(await import('./put.ts')).put],
    get: async () => [(await import('./get.ts')).get],
    del: async () => [(await import('./del.ts')).del],
    incr: async () => [(await import('./incr.ts')).incr],
    txn: async () => [(await import('./txn.ts')).txn],
    watch: async () => [(await import('./watch.ts')).watch],
    lease: async () => (await import('./lease.ts')).lease,
  },
  'Locks, elections, queues and crons': {
    lock: async () => [(await import('./lock.ts')).lock],
    elect: async () => [(await import('./elect.ts')).elect],
    queue: async () => (await import('./queue.ts')).queue,
    cron: async () => (await import('./cron.ts')).cron,
  },
  'Cluster health and membership': {
    status: async () => [(await import('./status.ts')).status],
    doctor: async () => [(await import('./doctor.ts')).doctor],
    alarm: async () => (await import('./alarm.ts')).alarm,
    member: async () => (await import('./member.ts')).member,
  },
  Sharding: {
    shards: async () => (await import('./shards.ts')).shards,
    drain: async () => [(await import('./drain.ts')).drain],
    recover: async () => [(await import('./recover.ts')).recover],
  },
  'Backup and maintenance': {
    backup: async () => [(await import('./backup.ts')).backup],
    restore: async () => [(await import('./restore.ts')).restore],
    copy: async () => [(await import('./copy.ts')).copy],
    compact: async () => [(await import('./compact.ts')).compact],
    migrate: async () => [(await import('./migrate.ts')).migrate],
  },
  Security: {
    certs: async () => [(await import('./certs.ts')).certs],
    auth: async () => (await import('./auth.ts')).auth,
    user: async () => (await import('./auth.ts')).user,
    role: async () => (await import('./auth.ts')).role,
  },
  'Request-reply calls over UDP': {
    call: async () => (await import('../../compat/cli/call.ts')).call,
  },
  'Protocol lab': {
    protocols: async () => [(await import('./protocols.ts')).protocols],
    check: async () => [(await import('./check.ts')).check],
    sim: async () => [(await import('../../compat/cli/sim.ts')).sim],
    run: async () => [(await import('./run.ts')).run],
    studio: async () => [(await import('./studio.ts')).studio],
    replay: async () => [(await import('./replay.ts')).replay],
    verify: async () => [(await import('./verify.ts')).verify],
    ask: async () => [(await import('../../compat/cli/ask.ts')).ask],
  },
  Course: {
    lab: async () => (await import('./lab.ts')).lab,
  },
};

const COMMANDS = new Map(Object.values(SECTIONS).flatMap((loaders) => Object.entries(loaders)));

/** Returns the commands whose name starts with `word`: a single command, its subcommands, or none. */
export async function commandsOf(word: string): Promise<readonly Command[]> {
  return (await COMMANDS.get(word)?.()) ?? [];
}

export function allSections(): Promise<readonly Section[]> {
  return Promise.all(
    Object.entries(SECTIONS).map(async ([title, loaders]) => ({
      title,
      commands: (await Promise.all(Object.values(loaders).map((load) => load()))).flat(),
    })),
  );
}

export async function allCommands(): Promise<readonly Command[]> {
  return (await allSections()).flatMap(({ commands }) => commands);
}
