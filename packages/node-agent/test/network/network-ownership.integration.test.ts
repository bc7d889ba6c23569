// Requires: root

import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import { afterAll, afterEach, expect, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { hasNetworkOwner, NetworkOwnership } from '../../src/network/network-ownership.ts';
import { SharedDirectory } from '../../src/network/shared-directory.ts';

const root = mkdtempSync(join(tmpdir(), 'berth-ownership-'));
// Only the permissions that the agents set themselves may keep other users out.
chmodSync(root, 0o755);
const running = new Set<NetworkOwnership>();
let directories = 0;

afterEach(() => {
  for (const each of running) each[Symbol.dispose]();
  running.clear();
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

function newPath(): string {
  directories += 1;
  return join(root, `network-${directories}`);
}

interface Agent {
  readonly ownership: NetworkOwnership;
  /** Resolves when this agent owns the tables. */
  readonly owns: Promise<void>;
  /** The nodes that share the network, as reported to the owner. */
  readonly nodes: (count: number) => Promise<readonly string[]>;
  readonly applied: Promise<number>;
  readonly table: Promise<string>;
}

function agent(nodeName: string, path: string): Agent {
  const owner = Promise.withResolvers<void>();
  const applied = Promise.withResolvers<number>();
  const table = Promise.withResolvers<string>();
  let known: readonly string[] = [];
  const waiting = new Set<() => void>();
  const ownership = new NetworkOwnership({
    directory: new SharedDirectory(path),
    nodeName,
    world: realWorld,
    log: silentLog,
    onOwner: owner.resolve,
    onNodes: (nodes) => {
      known = nodes;
      for (const look of waiting) look();
    },
    onApplied: (version) => {
      if (version > 0) applied.resolve(version);
    },
    onTable: table.resolve,
  });
  running.add(ownership);
  const nodes = (count: number) =>
    new Promise<readonly string[]>((resolve) => {
      const look = () => {
        if (known.length === count) resolve(known);
      };
      waiting.add(look);
      look();
    });
  return { ownership, owns: owner.promise, nodes, applied: applied.promise, table: table.promise };
}

test('one agent per host owns the tables, and followers get its confirmations and forward their tables', async () => {
  const path = newPath();
  const first = agent('n1', path);
  await first.owns;
  const second = agent('n2', path);
  expect(await first.nodes(2)).toEqual(['n1', 'n2']);
  expect([first, second].map(({ ownership }) => ownership.isOwner)).toEqual([true, false]);
  first.ownership.notifyApplied(7);
  expect(await second.applied).toBe(7);
  second.ownership.offerTable('a newer one');
  expect(await first.table).toBe('a newer one');
});

test('another agent takes over when the owner stops, and no owner remains after the last', async () => {
  const path = newPath();
  const first = agent('n1', path);
  await first.owns;
  const others = ['n2', 'n3'].map((name) => agent(name, path));
  await first.nodes(3);
  first.ownership[Symbol.dispose]();
  await Promise.race(others.map(({ owns }) => owns));
  expect(others.filter(({ ownership }) => ownership.isOwner)).toHaveLength(1);
  expect(await hasNetworkOwner(new SharedDirectory(path))).toBe(true);
  for (const { ownership } of others) ownership[Symbol.dispose]();
  expect(await hasNetworkOwner(new SharedDirectory(path))).toBe(false);
});

test('a process of another user cannot connect to the owner', async () => {
  const path = newPath();
  mkdirSync(path, { recursive: true, mode: 0o755 });
  await agent('n1', path).owns;
  const knock = `require('node:net').connect(${JSON.stringify(new SharedDirectory(path).socket)})
    .on('connect', () => console.log('open')).on('error', ({ code }) => console.log(code))`;
  expect(execFileSync(process.execPath, ['-e', knock], { encoding: 'utf8', uid: 65_534 }).trim()).toBe('EACCES');
});
