import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { FakeWorld, until } from '@berth/testing';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ContainerLogs, logLingerMs } from '../../src/container-logs/container-logs.ts';
import { LogDirectory } from '../../src/container-logs/log-directory.ts';
import { LogRecords } from '../../src/container-logs/log-records.ts';
import { recordLog } from '../../src/engine/record-log.ts';
import { silentLog } from '../../src/logging/log.ts';
import { identityLabels, type MemberIdentity } from '../../src/pod-model/container-identity.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { recordEntry, rotateEngineLog } from '../support/engine-log.ts';

const identity: MemberIdentity = {
  uid: 'u1',
  namespace: 'shop',
  pod: 'web-0',
  role: 'container',
  container: 'app',
  attempt: 2,
  sandboxId: 's1',
  hash: '',
  backoffSeconds: 0,
};
const link = 'containers/web-0_shop_app-c1.log';

let root: string;
let world: FakeWorld;
let records: LogRecords;
let warnings: object[];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'berth-log-files-'));
  world = new FakeWorld();
  warnings = [];
  // The machine's files are seen below `root`, as by an agent in a container.
  records = new LogRecords(new PodDirectories({ root, dataDir: '/data', runtimeDir: '/run' }), '/data');
});
afterEach(() => rmSync(root, { recursive: true }));

function sourceOf(id: string): string {
  return join(root, 'engine', id, 'container.log');
}

function print(line: string, id = 'c1'): void {
  mkdirSync(dirname(sourceOf(id)), { recursive: true });
  appendFileSync(sourceOf(id), recordEntry(`${line}\n`, 'stdout', 1_000));
}

function running(id = 'c1', change: Partial<MemberIdentity> = {}): ObservedContainer {
  return {
    id,
    identity: { ...identity, ...change },
    state: { kind: 'running', pid: 1, startedAtMs: 1 },
  } as ObservedContainer;
}

function openLogs(path = '/log'): Promise<ContainerLogs> {
  return ContainerLogs.open({
    engine: { logFile: async (id) => ({ path: sourceOf(id), format: recordLog }) },
    directory: new LogDirectory(path, root),
    records,
    onGap: () => undefined,
    world,
    log: { ...silentLog, warn: (fields) => void warnings.push(fields) },
  });
}

function linesOf(path = link): readonly string[] {
  const file = join(root, 'log', path);
  return existsSync(file)
    ? readFileSync(file, 'utf8')
        .split('\n')
        .slice(0, -1)
        .map((line) => line.slice(40))
    : [];
}

/** Time passes in steps of 1 ms, with real file operations in between. */
async function advanceUntil(holds: () => boolean): Promise<void> {
  await until(holds, () => Promise.all([world.advance(1), turn()]));
}

function entries(path: string): readonly string[] {
  return readdirSync(join(root, path));
}

test('a link has a target from the moment that it exists', async () => {
  const directory = new LogDirectory('/log', root);
  await directory.prepare();
  let isOpen = false;
  const opening = directory.open({ ...identity, id: 'c1' }).finally(() => {
    isOpen = true;
  });
  await until(() => isOpen || entries('log/containers').length > 0, 0);
  expect(existsSync(join(root, 'log', link))).toBe(true);
  await using _opened = await opening;
});

test('output appears under the names that shippers read, across a rotation of the engine and a restart of the agent', async () => {
  print('one');
  {
    await using logs = await openLogs();
    logs.update([running()]);
    await advanceUntil(() => linesOf().length === 1);
    rotateEngineLog(sourceOf('c1'));
    print('two');
    await advanceUntil(() => linesOf().length === 2);
  }
  print('three');
  await using logs = await openLogs();
  logs.update([running()]);
  await advanceUntil(() => linesOf().length >= 3);
  expect(linesOf('pods/shop_web-0_u1/app/2.log')).toEqual(['one', 'two', 'three']);
});

test('in /var/log the link is absolute, and the longest names still fit', async () => {
  print('one');
  await using logs = await openLogs('/var/log');
  logs.update([running('c1', { pod: 'p'.repeat(253) })]);
  await advanceUntil(() => entries('var/log/containers').length > 0);
  const [name = ''] = entries('var/log/containers');
  expect(name).toMatch(/^p+_shop_app-c1\.log$/);
  expect(readlinkSync(join(root, 'var/log/containers', name))).toBe(
    `/var/log/pods/${entries('var/log/pods')[0]}/app/2.log`,
  );
});

test('the last lines of a container that is removed at once are copied, and its files go a minute later', async () => {
  print('one');
  await using logs = await openLogs();
  logs.update([running()]);
  rotateEngineLog(sourceOf('c1'));
  print('last');
  await logs.hold('c1');
  rmSync(join(root, 'engine'), { recursive: true });
  await advanceUntil(() => linesOf().length === 2);
  logs.update([]);
  await world.advance(logLingerMs - 1);
  expect(linesOf()).toEqual(['one', 'last']);
  await advanceUntil(() => entries('data/log-records').length === 0);
  expect([entries('log/pods'), entries('log/containers')]).toEqual([[], []]);
});

test.each(['the next agent', 'cleanup'])(
  'the files of a removed container are deleted by %s, and other files are kept',
  async (who) => {
    print('one');
    {
      await using logs = await openLogs();
      logs.update([running()]);
      await advanceUntil(() => linesOf().length === 1);
    }
    mkdirSync(join(root, 'log/pods/of-another-node'));
    if (who === 'cleanup') await records.removeAll();
    else {
      await using logs = await openLogs();
      logs.update([]);
      await world.advance(logLingerMs);
    }
    expect([entries('log/pods'), entries('log/containers')]).toEqual([['of-another-node'], []]);
  },
);

test.each(['pods/shop_web-0_u1', 'pods/shop_web-0_u1/app', 'pods/shop_web-0_u1/app/2.log'])(
  'a link at %s is not followed',
  async (path) => {
    const outside = join(root, 'outside');
    mkdirSync(outside);
    writeFileSync(join(outside, 'file'), 'untouched');
    mkdirSync(dirname(join(root, 'log', path)), { recursive: true });
    symlinkSync(path.endsWith('.log') ? join(outside, 'file') : outside, join(root, 'log', path));
    print('one');
    await using logs = await openLogs();
    logs.update([running()]);
    await advanceUntil(() => warnings.length > 0);
    expect([readdirSync(outside), readFileSync(join(outside, 'file'), 'utf8')]).toEqual([['file'], 'untouched']);
    // The copy continues once the obstacle is gone.
    rmSync(join(root, 'log', path));
    await world.advance(5_000);
    await advanceUntil(() => linesOf().length === 1);
  },
);

test('a hostPath volume of /var/log leads to the container logs of this node', () => {
  const directories = new PodDirectories({
    root: '',
    dataDir: '/data',
    runtimeDir: '/run',
    containerLogDir: '/data/log',
  });
  const paths = ['/var/log', '/var/log/pods', '/var/log/containers/', '/var/log/journal', '/var/logs'];
  expect(paths.map((path) => directories.hostPath(path))).toEqual([
    '/data/log',
    '/data/log/pods',
    '/data/log/containers/',
    '/var/log/journal',
    '/var/logs',
  ]);
});

test("containers have the kubelet's labels", () => {
  expect(identityLabels({ clusterId: 'c', nodeName: 'n1' }, identity)).toMatchObject({
    'io.kubernetes.pod.namespace': 'shop',
    'io.kubernetes.pod.name': 'web-0',
    'io.kubernetes.pod.uid': 'u1',
    'io.kubernetes.container.name': 'app',
  });
});
