import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { Checkpoint } from '../../src/session/checkpoint.ts';
import { type AssignmentMessage, NodeAssignment } from '../../src/session/node-assignment.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { json } from '../support/scripted-server.ts';

let directory: string;
let checkpoint: Checkpoint;
let node: FakeNode;
let config: ConfigStore;
let assignment: NodeAssignment;
let removed: string[];
beforeEach(async () => {
  removed = [];
  directory = mkdtempSync(join(tmpdir(), 'berth-stale-server-'));
  checkpoint = new Checkpoint(directory);
  node = new FakeNode();
  await node.boot();
  config = new ConfigStore();
  const ignore = () => undefined;
  assignment = new NodeAssignment({
    podManager: node.podManager,
    config,
    checkpoint,
    log: silentLog,
    onSynced: ignore,
    onNode: ignore,
    onNetwork: ignore,
    onRemoveFolder: ({ folder: name }) => removed.push(name),
    leftovers: async () => [],
  });
});
afterEach(async () => {
  await node[Symbol.asyncDispose]();
  await checkpoint.idle();
  rmSync(directory, { recursive: true, force: true });
});

const pod: AssignmentMessage = { $case: 'pod', value: { pod: json(aPod()) } };
const gone: AssignmentMessage = { $case: 'podGone', value: { uid: 'u1' } };
const synced: AssignmentMessage = { $case: 'synced', value: { revision: 1 } };

function settings(value: string): AssignmentMessage {
  const metadata = { name: 'settings', namespace: 'default' };
  return { $case: 'config', value: { kind: 'ConfigMap', object: json({ metadata, data: { value } }) } };
}

async function receive(...payloads: readonly AssignmentMessage[]): Promise<void> {
  for (const payload of payloads) assignment.take(payload);
  await node.world.advance(2000);
}

test('a stale server does not bring back a deleted pod, even while it catches up', async () => {
  assignment.begin();
  await receive(pod, synced);
  await receive(gone);
  const calls = [...node.engine.calls];
  assignment.begin();
  await receive(pod);
  await receive(gone, synced);
  expect(node.engine.calls).toEqual(calls);
});

test('referenced objects keep their values until the next server is known to be up to date', async () => {
  const value = () => config.get('ConfigMap', 'default', 'settings')?.data?.['value'];
  assignment.begin();
  await receive(settings('two'), synced);
  assignment.begin();
  await receive(settings('one'));
  expect(value()).toBe('two');
  await receive(settings('three'), synced);
  expect(value()).toBe('three');
  await receive(settings('four'));
  expect(value()).toBe('four');
});

test('messages from a server without a quorum are discarded with its session', async () => {
  assignment.begin();
  await receive(synced);
  assignment.begin();
  await receive(pod);
  assignment.begin();
  await receive(synced);
  expect(node.engine.calls.filter((call) => call.startsWith('create'))).toEqual([]);
});

test('a freshly started agent does not act on messages from a server without a quorum', async () => {
  assignment.begin();
  await receive(settings('one'), pod, { $case: 'removeFolder', value: { name: 'v', uid: 'v1', folder: 'v' } });
  expect(node.engine.calls.filter((call) => call.startsWith('create'))).toEqual([]);
  expect(config.get('ConfigMap', 'default', 'settings')).toBeUndefined();
  expect(removed).toEqual([]);
  await receive(synced);
  expect(node.engine.calls.filter((call) => call.startsWith('create'))).not.toEqual([]);
  expect(removed).toEqual(['v']);
});

test('with only a server without a quorum, a restarted agent runs the pods of its checkpoint until a quorum syncs', async () => {
  checkpoint.put('pods', 'u1', json(aPod()));
  await checkpoint.idle();
  assignment.begin();
  await assignment.restore();
  await receive();
  expect(node.engine.calls.filter((call) => call.startsWith('create'))).not.toEqual([]);
  await receive(synced);
  expect(node.gone).toEqual(['u1']);
});

test('a duplicate agent stops the pods that it has started', async () => {
  assignment.begin();
  await receive(pod, synced);
  await assignment.yieldToDuplicate();
  await receive();
  expect(node.gone).toEqual(['u1']);
});

test('a duplicate agent that has started nothing leaves the containers of its engine alone', async () => {
  node.podManager.assign(aPod());
  await receive();
  await assignment.yieldToDuplicate();
  await receive();
  expect(node.gone).toEqual([]);
});
