import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Node, Pod } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { tableMessages } from '../../../../test/support/node-agent/section-messages.ts';
import { silentLog } from '../../src/logging/log.ts';
import { wholeTable } from '../../src/network/network-update.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { Checkpoint } from '../../src/session/checkpoint.ts';
import { type AssignmentMessage, NodeAssignment } from '../../src/session/node-assignment.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { json } from '../support/scripted-server.ts';

let directory: string;
const checkpoints: Checkpoint[] = [];
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-assignment-'));
});
afterEach(async () => {
  await Promise.all(checkpoints.splice(0).map((checkpoint) => checkpoint.idle()));
  rmSync(directory, { recursive: true, force: true });
});

interface Received {
  readonly nodes: Node[];
  readonly tables: agentV1.NetworkTable[];
  readonly synced: string[][];
}

function assignmentFor(node: FakeNode, config: ConfigStore = new ConfigStore()) {
  const heard: Received = { nodes: [], tables: [], synced: [] };
  const checkpoint = new Checkpoint(directory);
  checkpoints.push(checkpoint);
  const assignment = new NodeAssignment({
    podManager: node.podManager,
    config,
    checkpoint,
    log: silentLog,
    onSynced: (uids) => heard.synced.push([...uids]),
    onNode: (object) => heard.nodes.push(object),
    onNetwork: (table) => heard.tables.push(wholeTable(table)),
    leftovers: async () => [],
  });
  return { assignment, config, heard };
}

const say = {
  pod: (pod: Pod): AssignmentMessage => ({ $case: 'pod', value: { pod: json(pod) } }),
  gone: (uid: string): AssignmentMessage => ({ $case: 'podGone', value: { uid } }),
  config: (name: string, value: string): AssignmentMessage => ({
    $case: 'config',
    value: {
      kind: 'ConfigMap',
      object: json({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'default' }, data: { value } }),
    },
  }),
  synced: { $case: 'synced', value: { revision: 1 } } as const,
};

const first = aPod({}, { name: 'first', uid: 'u1' });
const second = aPod({}, { name: 'second', uid: 'u2' });

test('pods start, and unlisted pods are terminated, once the full list has arrived', async () => {
  await using node = new FakeNode();
  await node.boot();
  const { assignment, heard } = assignmentFor(node);
  assignment.begin();
  for (const pod of [first, second]) assignment.take(say.pod(pod));
  assignment.take(say.synced);
  await node.world.advance(10);
  expect([node.status('first').phase, node.status('second').phase]).toEqual(['Running', 'Running']);
  // A session with another server, which lists only one of them.
  assignment.begin();
  assignment.take(say.pod(second));
  await node.world.advance(60_000);
  expect(node.gone).toEqual([]);
  assignment.take(say.synced);
  await node.world.advance(2000);
  expect(node.gone).toEqual(['u1']);
  expect(heard.synced).toEqual([['u1', 'u2'], ['u2']]);
});

test('a pod whose object was deleted is terminated at once', async () => {
  await using node = new FakeNode();
  await node.boot();
  const { assignment } = assignmentFor(node);
  assignment.begin();
  assignment.take(say.synced);
  assignment.take(say.pod(first));
  await node.world.advance(10);
  assignment.take(say.gone('u1'));
  await node.world.advance(2000);
  expect(node.gone).toEqual(['u1']);
});

test('referenced objects are added, updated and deleted', async () => {
  await using node = new FakeNode();
  await node.boot();
  const { assignment, config } = assignmentFor(node);
  const value = () => config.get('ConfigMap', 'default', 'settings')?.data?.['value'];
  assignment.begin();
  assignment.take(say.config('settings', 'one'));
  assignment.take(say.synced);
  expect(value()).toBe('one');
  assignment.take(say.config('settings', 'two'));
  expect(value()).toBe('two');
  assignment.take({ $case: 'configGone', value: { kind: 'ConfigMap', namespace: 'default', name: 'settings' } });
  expect(value()).toBeUndefined();
  assignment.take(say.config('settings', 'three'));
  assignment.begin();
  assignment.take(say.synced);
  await node.world.advance(10);
  expect(value()).toBeUndefined();
});

test('a message that cannot be parsed is skipped', async () => {
  await using node = new FakeNode();
  await node.boot();
  const { assignment } = assignmentFor(node);
  assignment.begin();
  assignment.take({ $case: 'pod', value: { pod: Buffer.from('no json') } });
  assignment.take(say.pod(first));
  assignment.take(say.synced);
  await node.world.advance(10);
  expect(node.status('first').phase).toBe('Running');
});

test('the checkpoint serves an agent that starts offline, is private, and drops outdated entries', async () => {
  await using node = new FakeNode();
  await node.boot();
  const online = assignmentFor(node).assignment;
  const table: agentV1.NetworkTable = { version: 7, services: [], routes: [] };
  online.begin();
  online.take({
    $case: 'node',
    value: {
      node: json({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1' }, spec: { podCIDR: '10.244.1.0/24' } }),
    },
  });
  online.take(say.config('settings', 'one'));
  for (const pod of [first, second]) online.take(say.pod(pod));
  for (const message of tableMessages(table)) online.take(message);
  online.take(say.synced);
  online.take(say.gone('u2'));
  const kept = join(directory, 'assigned');
  const names = () =>
    ['pods', 'config', 'node', 'network'].flatMap((kind) => {
      try {
        return readdirSync(join(kept, kind)).filter((name) => !name.endsWith('.new'));
      } catch {
        return [];
      }
    });
  await Promise.all(checkpoints.map((checkpoint) => checkpoint.idle()));
  expect(names()).toHaveLength(4);
  expect(statSync(join(kept, 'config', names()[1] ?? '')).mode & 0o777).toBe(0o600);

  await using later = new FakeNode();
  await later.boot();
  const { assignment, config, heard } = assignmentFor(later);
  await assignment.restore();
  await later.world.advance(10);
  expect(later.status('first').phase).toBe('Running');
  expect(later.status('second').phase).toBeUndefined();
  expect(config.get('ConfigMap', 'default', 'settings')?.data).toEqual({ value: 'one' });
  expect(heard.nodes.map(({ spec }) => spec.podCIDR)).toEqual(['10.244.1.0/24']);
  expect(heard.tables).toEqual([table]);
});

test('a server that syncs while the checkpoint is being read takes precedence', async () => {
  await using node = new FakeNode();
  await node.boot();
  const kept = new Checkpoint(directory);
  kept.put('pods', 'u1', json(first));
  await kept.idle();
  const { assignment } = assignmentFor(node);
  const restoring = assignment.restore();
  assignment.begin();
  assignment.take(say.pod(second));
  assignment.take(say.synced);
  await restoring;
  await node.world.advance(10);
  expect([node.status('first').phase, node.status('second').phase]).toEqual([undefined, 'Running']);
});

test('the pods of a node that was removed from the cluster are terminated', async () => {
  await using node = new FakeNode();
  await node.boot();
  const { assignment } = assignmentFor(node);
  assignment.begin();
  for (const pod of [first, second]) assignment.take(say.pod(pod));
  assignment.take(say.synced);
  await node.world.advance(10);
  assignment.end();
  await node.world.advance(2000);
  expect([...node.gone].sort()).toEqual(['u1', 'u2']);
});
