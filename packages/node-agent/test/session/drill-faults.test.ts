import type { DrillFault } from '@berth/api/drill';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { silentLog as log } from '../../src/logging/log.ts';
import { followDrills } from '../../src/session/drill-faults.ts';
import { NodeSections } from '../../src/session/node-sections.ts';

function agent() {
  const world = new VirtualWorld({ seed: 1 });
  const ignore = (): void => undefined;
  const seen = { killed: [] as string[], report: '' };
  const sectionReport = ({ json }: { readonly json: string }): void => {
    seen.report = json;
  };
  const sections = new NodeSections({ reports: { sectionApplied: ignore, sectionReport }, world, log });
  const session = {
    connected: true,
    isSilent: false,
    silence(_id: string, isSilent: boolean) {
      session.isSilent = isSilent;
    },
  };
  followDrills({ sections, session, kill: async (id) => void seen.killed.push(id), world, log });
  const send = async (fault: DrillFault, thenMs: number): Promise<void> => {
    sections.set('drill', { version: 1, entries: new Map([[fault.id, fault]]) });
    await world.runFor(thenMs);
  };
  return { seen, send, session, world };
}

const silence = { id: 'a', type: 'Silence', node: 'node-1', durationMs: 10_000 };
const kill = { id: 'b', type: 'Kill', node: 'node-1', containerIds: ['c1'] };

test('a silence ends at its deadline without a server, and sending it again does not extend it', async () => {
  const { send, session, world } = agent();
  await send(silence, 6_000);
  await send(silence, 3_900);
  expect(session.isSilent).toBe(true);
  await world.runFor(200);
  expect(session.isSilent).toBe(false);
  await send(silence, 100);
  expect(session.isSilent).toBe(false);
});

test('a container is killed once, and the result is reported', async () => {
  const { seen, send } = agent();
  await send(kill, 100);
  await send(kill, 100);
  expect(seen).toEqual({ killed: ['c1'], report: '{"id":"b"}' });
});

test('faults from a checkpoint are not carried out', async () => {
  const { seen, send, session } = agent();
  session.connected = false;
  await send(kill, 100);
  await send(silence, 100);
  expect([seen.killed, session.isSilent]).toEqual([[], false]);
});
