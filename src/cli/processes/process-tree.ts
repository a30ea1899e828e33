/**
 * Ends a child process and all of its descendants.
 *
 * A process group is not enough: a command that shares the terminal has no group of its own, and programs such as
 * `timeout` and `setsid` leave theirs. So descendants are also found by their parent, and on Linux by a marker in their
 * environment, which outlasts the parent.
 */

import { type ChildProcess, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { type ProcStat, readProcStat } from '../../runtimes/host/proc-stat.ts';
import { taskkill } from '../../runtimes/host/shell/taskkill.ts';

/** Grace period between SIGTERM and SIGKILL. */
const KILL_GRACE_MS = 5_000;
/** How long to keep sending SIGKILL. A process of another user, or one blocked on a dead disk, may survive it. */
const KILL_WAIT_MS = 1_000;
const POLL_MS = 100;
const MARKERS = 'COTERIE_COMMAND_IDS';

interface ProcessTree {
  readonly child: ChildProcess;
  readonly isGroupLeader: boolean;
  /** The marker that `markEnvironment` put in the child's environment. */
  readonly marker: string;
}

interface LiveProcess {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly markers: string;
}

/** Adds a marker, and keeps those of enclosing commands. */
export function markEnvironment(env: NodeJS.ProcessEnv, marker: string): NodeJS.ProcessEnv {
  return { ...env, [MARKERS]: `${env[MARKERS] ?? ''} ${marker}`.trim() };
}

/** Sends SIGTERM, and SIGKILL to the processes that are left after the grace period. Resolves when all have ended. */
export async function endProcessTree(tree: ProcessTree, graceMs: number = KILL_GRACE_MS): Promise<void> {
  const { child, isGroupLeader } = tree;
  const { pid } = child;
  if (pid === undefined) return;
  if (process.platform === 'win32') {
    taskkill(child);
    return;
  }
  let members = findMembers(tree, await listProcesses(0), []);
  const signalAll = (name: NodeJS.Signals): void => {
    // A signal to the group also reaches a process that was forked after the list was read.
    const targets = members.map((member) => (isGroupLeader && member.group === pid ? -pid : member.pid));
    for (const target of new Set(targets)) send(target, name);
  };
  signalAll('SIGTERM');
  const killAtMs = performance.now() + graceMs;
  for (let kills = 0; members.length > 0 && kills < KILL_WAIT_MS / POLL_MS;) {
    members = findMembers(tree, await listProcesses(POLL_MS), members);
    if (performance.now() < killAtMs) continue;
    signalAll('SIGKILL');
    kills += 1;
  }
}

/**
 * Finds the child and all its descendants.
 *
 * @param known  the previous result, whose processes may have been orphaned since
 */
function findMembers(
  { child, isGroupLeader, marker }: ProcessTree,
  processes: readonly LiveProcess[],
  known: readonly LiveProcess[],
): LiveProcess[] {
  const { pid = 0 } = child;
  if (processes.length === 0) {
    // Without a list of processes, only the child and its group can be reached.
    const exists = isGroupLeader ? send(-pid, 0) : isRunning(child);
    return exists ? [{ pid, parent: process.pid, group: pid, markers: marker }] : [];
  }
  const isPidReused = !isRunning(child) && processes.some((each) => each.pid === pid);
  const knownPids = new Set(known.map((each) => each.pid));
  const members = new Set(
    processes.filter(
      (each) =>
        knownPids.has(each.pid) ||
        each.markers.includes(marker) ||
        (!isPidReused && (each.pid === pid || (isGroupLeader && each.group === pid))),
    ),
  );
  // Iterating a Set also visits the entries added during the loop, so this finds all descendants.
  for (const member of members) for (const each of processes) if (each.parent === member.pid) members.add(each);
  return [...members];
}

let nextList: Promise<LiveProcess[]> | null = null;

/** Lists the processes after a pause, without zombies. Concurrent callers share one listing. */
function listProcesses(pauseMs: number): Promise<LiveProcess[]> {
  nextList ??= setTimeout(pauseMs).then(() => {
    nextList = null;
    return process.platform === 'linux' ? readProc() : readPs();
  });
  return nextList;
}

/** Lists only the processes that are not older than this one. */
function readProc(): LiveProcess[] {
  const own = statOf(process.pid);
  if (own === null) return [];
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      const stat = statOf(Number(pid));
      if (stat === null || stat.state === 'Z' || !(stat.startTicks >= own.startTicks)) return [];
      const variables = readOrEmpty(`/proc/${pid}/environ`).split('\0');
      const markers = variables.find((variable) => variable.startsWith(`${MARKERS}=`)) ?? '';
      return [{ pid: Number(pid), parent: stat.parent, group: stat.group, markers }];
    });
}

/** Reads a process's /proc stat. Returns null if the process has exited, or /proc is not mounted. */
function statOf(pid: number): ProcStat | null {
  try {
    return readProcStat(pid);
  } catch {
    return null;
  }
}

function readPs(): LiveProcess[] {
  const columns = ['pid=', 'ppid=', 'pgid=', 'stat='].flatMap((column) => ['-o', column]);
  const { status, stdout } = spawnSync('ps', ['-A', ...columns], { encoding: 'utf8' });
  if (status !== 0) return [];
  return [...stdout.matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]/gm)].map(([, pid, parent, group]) => ({
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    markers: '',
  }));
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return ''; // the process has ended, or belongs to another user
  }
}

function isRunning(child: ChildProcess): boolean {
  return child.exitCode === null && child.signalCode === null;
}

/** Sends a signal. Returns false if the process or group is gone, or belongs to another user. */
function send(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch {
    return false;
  }
}
