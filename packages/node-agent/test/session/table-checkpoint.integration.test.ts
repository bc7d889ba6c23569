import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { agentV1 } from '@berth/wire';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { tableMessages } from '../../../../test/support/node-agent/section-messages.ts';
import { silentLog } from '../../src/logging/log.ts';
import { completeTable } from '../../src/migrations/table-differences.ts';
import { wholeTable } from '../../src/network/network-update.ts';
import { Checkpoint, loadEntries } from '../../src/session/checkpoint.ts';
import { NodeAssignment, type NodeAssignmentOptions } from '../../src/session/node-assignment.ts';
import type { NodeSections } from '../../src/session/node-sections.ts';
import { SectionCheckpoint } from '../../src/session/section-checkpoint.ts';
import { intercept } from '../support/file-faults.ts';

const encoded = (table?: agentV1.NetworkTable) => Buffer.from(table ? agentV1.NetworkTable.encode(table).finish() : []);

/** An agent with a table of more than 1 MiB. */
function agentIn(directory: string) {
  const checkpoint = new Checkpoint(directory);
  let table: agentV1.NetworkTable | undefined;
  const options: Partial<NodeAssignmentOptions> = {
    checkpoint,
    log: silentLog,
    onNetwork: (next) => (table = wholeTable(next)),
  };
  const assignment = new NodeAssignment(options as NodeAssignmentOptions);
  const entry = (at: number, version: number) =>
    service([port([endpoint(`10.244.0.${version}`, { hostname: 'h'.repeat(12_000) })])], { name: `s${100 + at}` });
  let sent: agentV1.NetworkTable | undefined;
  const send = (version: number, { changed = 1, isComplete = false } = {}): void => {
    const services = Array.from({ length: isComplete ? 100 : changed }, (_, at) =>
      entry((at + version) % 100, version),
    );
    const difference = isComplete ? undefined : { removedServices: [], keepsRoutes: true };
    sent = completeTable(sent, { version, services, routes: [], difference });
    for (const message of tableMessages(sent)) assignment.take(message);
  };
  return { assignment, checkpoint, send, table: () => table };
}

async function restored(directory: string): Promise<agentV1.NetworkTable | undefined> {
  const { assignment, table } = agentIn(directory);
  await assignment.restore();
  return table();
}

test('every version of a large table can be restored, although few are written whole', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'berth-table-'));
  const { checkpoint, send, table } = agentIn(directory.path);
  const whole = new Set<number>();
  for (let version = 1; version <= 20; version++) {
    send(version, { isComplete: version === 1 });
    await checkpoint.idle();
    expect(encoded(await restored(directory.path)).equals(encoded(table())), `version ${version}`).toBe(true);
    // Agents of earlier releases read only this file.
    whole.add(agentV1.NetworkTable.decode(readFileSync(join(directory.path, 'assigned/network/table'))).version);
  }
  expect([...whole]).toEqual([1, 14]);

  using booted = mkdtempDisposableSync(join(tmpdir(), 'berth-table-'));
  const offline = agentIn(booted.path);
  await offline.assignment.restoreFrom(await loadEntries(checkpoint, ['network', 'differences']));
  expect([offline.table()?.version, (await restored(booted.path))?.version]).toEqual([20, 20]);
});

test('an agent that is killed while it replaces the whole table does not go back to an older one', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'berth-table-'));
  const { checkpoint, send } = agentIn(directory.path);
  send(1, { isComplete: true });
  send(2);
  await checkpoint.idle();
  const versions: unknown[] = [];
  using _observer = intercept('rename', async (_path, real) => {
    versions.push((await restored(directory.path))?.version);
    await real();
    versions.push((await restored(directory.path))?.version);
  });
  send(3, { changed: 20 });
  send(4);
  await checkpoint.idle();
  expect(versions).toEqual([2, 3, 3, 4]);
});

test('an agent that was killed restores the last version of large policies', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'berth-table-'));
  const checkpoint = new Checkpoint(directory.path);
  const saved = new SectionCheckpoint(checkpoint);
  for (const version of [1, 2])
    saved.save('policies', { version, entries: new Map([['rules', 'x'.repeat(100_000)]]).set('peer', `${version}`) });
  await checkpoint.idle();
  const peers: unknown[] = [];
  const sections: Partial<NodeSections> = { set: (_name, { entries }) => void peers.push(entries.get('peer')) };
  const options: Partial<NodeAssignmentOptions> = { checkpoint, log: silentLog, sections: sections as NodeSections };
  await new NodeAssignment(options as NodeAssignmentOptions).restore();
  expect(peers).toEqual(['2']);
});
