// A checkout keeps a bundle of the client commands, because loading their sources takes longer than most of them run.
// This module is loaded by every command of a checkout, so it imports only built-in modules.
import { accessSync, lstatSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/** What `scripts/command-bundle.mjs` has built. */
interface BundleRecord {
  /** The checkout, whose path the bundle contains. */
  readonly root: string;
  /** The name of the file to import. Absent if the build has failed. */
  readonly entry?: string;
  /** By path: the `fileStamp` of each input, taken before it was read. */
  readonly inputs: Readonly<Record<string, string>>;
}

/** The other commands use the code of servers or agents, which the bundle does not have. */
const bundledCommands: ReadonlySet<string | undefined> = new Set([
  ...['stack', 'status', 'apply', 'diff', 'delete', 'scale', 'rollout', 'image', 'get', 'describe', 'logs', 'exec'],
  ...['port-forward', 'cp', 'explain', 'history', 'why', 'volume', 'health', 'notifications', 'network', 'dashboard'],
]);

/** This file exists while a build runs. */
export const lockName = 'building';
/** An older lock is left from a build that was killed. */
const lockMsMax = 300_000;

interface CommandBundle {
  allowDistantHosts(): void;
  runCommandLine(args: readonly string[]): Promise<void>;
}

/** Undefined if this command has to run its sources. */
export async function bundleFor(args: readonly string[]): Promise<CommandBundle | undefined> {
  const path = isBundledCommand(args) ? await currentBundle(resolve(import.meta.dirname, '../../..')) : undefined;
  return path === undefined ? undefined : await import(pathToFileURL(path).href);
}

function isBundledCommand(args: readonly string[]): boolean {
  const [first = ''] = args;
  const flag = /^--(?:context|kubeconfig)(=|$)/.exec(first);
  // With `--from`, a command opens a backup with the code of a server.
  if (first === 'backup') return !args.some((word) => word.startsWith('--from'));
  return flag === null ? bundledCommands.has(first) : isBundledCommand(args.slice(flag[1] === '=' ? 1 : 2));
}

/** No program can set the time of the last change of an inode, so a file with an earlier `mtime` differs too. */
export function fileStamp(path: string): string {
  const facts = statSync(path, { throwIfNoEntry: false });
  return facts === undefined ? 'absent' : `${facts.ino} ${facts.size} ${facts.ctimeMs}`;
}

/**
 * The path of a bundle of the present sources. If one of them has changed, there is none, and a build for later commands
 * starts in the background.
 */
export async function currentBundle(root: string): Promise<string | undefined> {
  const directory = join(root, 'node_modules/.cache/berth/command');
  const record = currentRecord(root, directory);
  // The checkout may be read-only, or another command may have started the build.
  if (record === undefined) await startBuild(root, directory).catch(() => undefined);
  return record?.entry && join(directory, record.entry);
}

async function startBuild(root: string, directory: string): Promise<void> {
  // A link leads to the bundle of another checkout. With `sudo`, the owner could not replace the new files.
  const libraries = lstatSync(join(root, 'node_modules'));
  if (!libraries.isDirectory() || libraries.uid !== process.geteuid?.()) return;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const lock = join(directory, lockName);
  if (Math.abs(Date.now() - (statSync(lock, { throwIfNoEntry: false })?.mtimeMs ?? Date.now())) > lockMsMax)
    rmSync(lock);
  writeFileSync(lock, '', { flag: 'wx' });
  const { spawn } = await import('node:child_process');
  const options = { cwd: root, detached: true, env: {}, stdio: 'ignore' } as const;
  spawn(process.execPath, [join(root, 'scripts/command-bundle.mjs'), directory], options)
    .on('error', () => undefined)
    .unref();
}

function currentRecord(root: string, directory: string): BundleRecord | undefined {
  try {
    const record = JSON.parse(readFileSync(join(directory, 'record.json'), 'utf8')) as BundleRecord;
    accessSync(join(directory, record.entry ?? ''));
    const isCurrent = Object.entries(record.inputs).every(([path, stamp]) => fileStamp(path) === stamp);
    return record.root === root && isCurrent ? record : undefined;
  } catch {
    return undefined;
  }
}
