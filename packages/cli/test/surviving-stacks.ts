import { directoryCreatedAnnotation, type Kind, resources, zoneLabel } from '@berth/api';
import type { StackSurvival } from '@berth/api/health';
import { copyStateOf, withAttempt, withCopyState } from '@berth/api/volume-copy';
import { parsePlanRequest } from '@berth/scenario';
import { expect } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { stateOf } from '../../../test/support/fork/forked-state.ts';
import { modelContext } from '../../fork/src/fork/machines.ts';
import { type Fork, type ForkState, openFork } from '../../fork/src/forks.ts';
import { plannedSurvival } from '../../fork/src/plan/planned-survival.ts';
import { stackCommands } from './stack-commands.ts';

type Running = Pick<Fork, 'core' | 'world'>;

export async function patch({ core, world }: Running, kind: Kind, key: string, value: object): Promise<void> {
  const [name = '', namespace] = key.split('/').reverse();
  const place = { name, ...(namespace !== undefined && { namespace }) };
  await world.run(core.registry.patch(kind, place, 'object', { type: 'merge', value }, modelContext));
}

/** Modelled nodes copy no data, so this reports what their agents would. */
export async function copyFor(
  cluster: Running,
  seconds: number,
  { isConsistent = true }: { readonly isConsistent?: boolean } = {},
): Promise<void> {
  for (let passed = 0; passed < seconds; passed += 2) {
    for (const volume of cluster.core.cache.of(resources.persistentVolumes).list()) {
      const { standby } = copyStateOf(volume);
      if (standby === undefined) continue;
      const attempt = 'attempt' in standby ? standby.attempt : undefined;
      const ended = attempt && { endedMs: Math.floor(cluster.world.clock.wallMs()), captureId: 'one', ...attempt };
      const fence = standby.fence && { ...standby.fence, isConfirmed: true };
      const reported = { ...withAttempt(standby, ended && { ...ended, isConsistent }), fence };
      const annotations = { ...withCopyState(volume, { standby: reported }).metadata.annotations };
      annotations[directoryCreatedAnnotation] = 'true';
      await patch(cluster, resources.persistentVolumes, volume.metadata.name, { metadata: { annotations } });
    }
    await cluster.world.runFor(2_000);
  }
}

/** Machines in zones of their own, each with a server and a node, and the stack `shop` with its first standby copies. */
export async function deployedShop(file: object, machines = 3, firstCordoned: readonly string[] = []): Promise<Fork> {
  await using cluster = await VirtualCluster.open({ modelledNodes: machines });
  const names = Array.from({ length: machines }, (_, index) => `node-${index + 1}`);
  for (const name of names) {
    const spec = { unschedulable: firstCordoned.includes(name) };
    await patch(cluster, resources.nodes, name, { metadata: { labels: { [zoneLabel]: name } }, spec });
  }
  const { deployed } = stackCommands(cluster, cluster.contextOf());
  const { err } = await deployed('shop', JSON.stringify(file), { wait: false });
  await cluster.world.runFor(20_000);
  expect(cluster.core.cache.of(resources.deployments).list('shop'), err.join('\n')).not.toEqual([]);
  for (const name of firstCordoned) await patch(cluster, resources.nodes, name, { spec: { unschedulable: false } });
  await cluster.world.runFor(15_000);
  const state = await stateOf(cluster as unknown as Fork);
  const servers = names.map((name) => ({ name, zone: name, role: 'voter' }) as const);
  return await started({ ...state, header: { ...state.header, servers } });
}

export async function started(state: ForkState): Promise<Fork> {
  const fork = await openFork(state, { seed: 1 });
  await fork.world.runFor(fork.graceMs + 1_000);
  return fork;
}

export async function statementOf(fork: Fork, node: string): Promise<StackSurvival | undefined> {
  return (await plannedSurvival(fork, parsePlanRequest({ namespace: 'shop', steps: [{ lose: { zone: node } }] })))[0];
}
