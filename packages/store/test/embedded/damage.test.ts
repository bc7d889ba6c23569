import { cp, mkdir, open, readdir, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { randomCases } from '@berth/testing';
import { realWorld } from '@berth/world';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { realDisk } from '../../src/host/disk.ts';
import { prefixRange, type Revision, revision, type StoreError } from '../../src/index.ts';
import { closeStopped, openStopped, replay } from '../../src/recovery/stopped-member.ts';
import { EmbeddedCluster } from '../embedded-cluster.ts';
import { testDirectory } from '../test-directory.ts';

/** What was acknowledged: the state at every revision. */
const states = new Map<Revision, string>();
let cluster: EmbeddedCluster;
let scratch: string;
let stopped: string;
let killed: string;
let last: Revision;

beforeAll(async () => {
  scratch = await testDirectory('damage');
  cluster = await EmbeddedCluster.start(1, { log: { checkpointEntries: 60, trailingEntries: 20 } });
  await write(0, 90);
  // A restart moves LevelDB's journals into tables, so that both kinds of files exist.
  await cluster.stop(0);
  await cluster.restart(0);
  last = await write(90, 140);
  stopped = join(scratch, 'stopped');
  killed = join(scratch, 'killed');
  await vi.waitUntil(() => copyUnchanged(cluster.optionsOf(0).dataDirectory, killed), { timeout: 60_000 });
  await cluster.stop(0);
  await cp(cluster.optionsOf(0).dataDirectory, stopped, { recursive: true });
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(scratch, { recursive: true, force: true });
});

/** False if LevelDB has replaced a file during the copy, which no killed process would leave. */
async function copyUnchanged(source: string, target: string): Promise<boolean> {
  const names = async (): Promise<string> => (await readdir(source, { recursive: true })).sort().join();
  await rm(target, { recursive: true, force: true });
  const before = await names();
  await cp(source, target, { recursive: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
  });
  return (await names()) === before;
}

const runs = randomCases(40);
/** Grows with the number of runs. */
const limitMs = 180_000 + runs * 250;

describe('a member that was stopped or killed', { timeout: limitMs }, () => {
  test.each(['stopped', 'killed'])('%s, undamaged, holds everything acknowledged', async (kind) => {
    expect(await verdictOf(await copyOf(kind), false)).toBe('ok');
  });

  test.each(['stopped', 'killed'])('%s, never returns wrong data after a bit flip in any file', async (kind) => {
    await fc.assert(
      fc.property(fc.nat(), fc.nat(), fc.nat(7), async (file, offset, bit) => {
        const directory = await copyOf(kind);
        const path = await pick(directory, file);
        const { size } = await stat(path);
        if (size === 0) return;
        await flip(path, offset % size, bit);
        await verdictOf(directory, true);
      }),
      { numRuns: runs },
    );
  });

  test.each(['log', 'state'])('killed, loses nothing if its %s cannot be written at a start', async (prefix) => {
    const directory = await copyOf('killed');
    const before = await readdir(directory);
    const database = join(directory, before.find((name) => name.startsWith(prefix)) ?? '');
    // LevelDB writes one of these files when it opens.
    const obstacles = Array.from({ length: 50 }, (_, n) => join(database, `${String(n).padStart(6, '0')}.dbtmp`));
    for (const path of obstacles) await mkdir(path);
    await expect(openStopped(realWorld, directory)).rejects.toThrow(/cannot use its files .*Is a directory/);
    await expect(realDisk.openLevel(database)).rejects.toThrow('Is a directory');
    expect(await readdir(directory)).toEqual(before);
    for (const path of obstacles) await rm(path, { recursive: true });
    expect(await verdictOf(directory, false)).toBe('ok');
  });

  test('stopped, is quarantined if the manifest of its log is missing', async () => {
    const directory = await copyOf('stopped');
    const log = join(directory, 'log');
    for (const name of await readdir(log)) if (name.startsWith('MANIFEST')) await rm(join(log, name));
    expect(await verdictOf(directory, true)).toBe('quarantined');
  });

  test('stopped, never returns wrong data after any file was truncated', async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.nat(), async (file, offset) => {
        const directory = await copyOf('stopped');
        const path = await pick(directory, file);
        const { size } = await stat(path);
        if (size > 0) await truncate(path, offset % size);
        await verdictOf(directory, true);
      }),
      { numRuns: runs },
    );
  });
});

/** Opens the directory as a start would. An intact member must hold everything; any other must report the damage. */
async function verdictOf(directory: string, damaged: boolean): Promise<string> {
  let member: Awaited<ReturnType<typeof openStopped>>;
  try {
    member = await openStopped(realWorld, directory);
  } catch (error) {
    expect(damaged, `rejected without damage: ${String(error)}`).toBe(true);
    return 'refused';
  }
  try {
    const { verdict } = member.findings.report();
    if (verdict === 'quarantined') return verdict;
    await replay(member);
    const { machine, history } = member.state;
    expect(machine.space.revision).toBe(last);
    for (const [at, expected] of states) {
      const found = await history.stateAt(prefixRange('/t/'), at).then(
        (kvs) => kvs.map((kv) => `${kv.key}=${Buffer.from(kv.value).toString()}`).join(),
        (error: StoreError) => error.code,
      );
      if (damaged && found === 'compacted') continue;
      expect(found, `state at revision ${at}`).toBe(expected);
    }
    return verdict;
  } finally {
    await closeStopped(member);
    await rm(directory, { recursive: true, force: true });
  }
}

async function write(from: number, to: number): Promise<Revision> {
  const store = cluster.at(0);
  const present = new Map<string, string>();
  for (const kv of (await store.range({ ...prefixRange('/t/'), consistency: { kind: 'local' } })).kvs)
    present.set(kv.key, Buffer.from(kv.value).toString());
  let at = revision(0);
  for (let i = from; i < to; i++) {
    const key = `/t/${i % 17}`;
    const gone = i % 11 === 10;
    const value = Buffer.from(realWorld.random.bytes(i % 60)).toString('hex');
    const operation = gone
      ? ({ kind: 'delete', from: key } as const)
      : ({ kind: 'put', key, value: Buffer.from(value) } as const);
    ({ revision: at } = await store.txn({ compare: [], success: [operation] }));
    if (gone) present.delete(key);
    else present.set(key, value);
    const sorted = [...present].sort(([a], [b]) => (a < b ? -1 : 1));
    states.set(at, sorted.map(([name, text]) => `${name}=${text}`).join());
  }
  return at;
}

let copies = 0;
async function copyOf(kind: string): Promise<string> {
  const directory = join(scratch, `copy-${copies++}`);
  await cp(kind === 'killed' ? killed : stopped, directory, { recursive: true });
  return directory;
}

async function pick(directory: string, number: number): Promise<string> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const files = entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
  return files[number % files.length] as string;
}

async function flip(path: string, offset: number, bit: number): Promise<void> {
  const file = await open(path, 'r+');
  const byte = Buffer.alloc(1);
  await file.read(byte, 0, 1, offset);
  byte[0] = (byte[0] as number) ^ (1 << bit);
  await file.write(byte, 0, 1, offset);
  await file.close();
}
