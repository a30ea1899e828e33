/** The file system calls that a directory destination makes, with a thread-pool and a blocking implementation. */
import * as fs from 'node:fs';
import { link, lstat, mkdir, readdir, readFile, rename, rm, rmdir, unlink, writeFile } from 'node:fs/promises';
import { syncDirectory, syncDirectoryNow } from '../../../runtimes/host/disk.ts';

export interface Files {
  link(from: string, to: string): Promise<void>;
  lstat(path: string): Promise<fs.Stats>;
  mkdir(path: string, options: { readonly mode: number }): Promise<unknown>;
  readdir(path: string): Promise<string[]>;
  readFile(path: string): Promise<Buffer>;
  rename(from: string, to: string): Promise<void>;
  rm(path: string, options: fs.RmOptions): Promise<void>;
  rmdir(path: string): Promise<void>;
  syncDirectory(path: string): Promise<void>;
  unlink(path: string): Promise<void>;
  writeFile(path: string, body: Uint8Array, options: fs.WriteFileOptions): Promise<void>;
}

/** Asynchronous calls, which run concurrently in Node's thread pool and do not block the caller's thread. */
export const POOLED_FILES: Files = {
  link,
  lstat,
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  rmdir,
  syncDirectory,
  unlink,
  writeFile,
};

/**
 * Synchronous calls, which never wait for a thread pool that the application may keep busy. Use them only in a
 * dedicated thread.
 */
export const BLOCKING_FILES: Files = {
  link: async (from, to) => fs.linkSync(from, to),
  lstat: async (path) => fs.lstatSync(path),
  mkdir: async (path, options) => fs.mkdirSync(path, options),
  readdir: async (path) => fs.readdirSync(path),
  readFile: async (path) => fs.readFileSync(path),
  rename: async (from, to) => fs.renameSync(from, to),
  rm: async (path, options) => fs.rmSync(path, options),
  rmdir: async (path) => fs.rmdirSync(path),
  syncDirectory: async (path) => syncDirectoryNow(path),
  unlink: async (path) => fs.unlinkSync(path),
  writeFile: async (path, body, options) => fs.writeFileSync(path, body, options),
};
