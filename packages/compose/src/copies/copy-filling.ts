// The phases before the first service of a copy starts.
import { resources } from '@berth/api';
import { localityTest, type RehearsalLine, sealObstacle } from '@berth/api/internal';
import type { VolumeSnapshot } from '@berth/api/volume-copy';
import { pathOf } from '@berth/client';
import { created, resourceOf } from '../cluster/stack-objects.ts';
import { hasNamespace } from '../cluster/stack-scope.ts';
import { templateOf } from '../convert/workload-template.ts';
import { claimsOf, dataNames, snapshotsPath } from '../phases/stack-snapshots.ts';
import type { CopyData } from './copy-data.ts';
import type { CopyService } from './copy-workloads.ts';
import type { RehearsalRun } from './rehearsal-run.ts';

const pollMs = 100;
/** The namespace and the claims need no copying, so the rehearsal ends if they take longer. */
const preparationMs = 60_000;

/** Why the stack cannot be copied now. */
export async function copyObstacle(
  { ports, source }: RehearsalRun,
  services: readonly CopyService[],
  { sources }: CopyData,
): Promise<string | undefined> {
  for (const { name, workload } of services) {
    const { metadata, spec } = templateOf(workload);
    const obstacle = spec && sealObstacle(spec, [], metadata);
    if (obstacle !== undefined)
      return `${name} cannot run in a copy because of its ${obstacle}. To leave it out, add "x-berth-copy: {run: never}" to that service`;
  }
  const isLocal = await localityTest(source.client);
  const remote = sources.find((claim) => !isLocal(claim));
  if (remote !== undefined)
    return `the claim ${remote.metadata.name} is not a local volume, so it cannot be copied. To leave its services out, add "x-berth-copy: {run: never}" to them`;
  return await ports.missingRoom(sources.map(({ metadata }) => metadata.name ?? ''));
}

/** The snapshots of all nodes begin together, so that their moments are close. */
export async function fillCopy(run: RehearsalRun, data: CopyData): Promise<readonly RehearsalLine[]> {
  const { source, target } = run;
  const { client, world } = source;
  const beginMs = world.clock.wallMs();
  // The controller creates it, and the author has no rights there before.
  await until(run, 'the namespace of the copy was not created', () => hasNamespace(target).catch(() => false));
  await Promise.all(data.snapshots.map((body) => created(client, { path: snapshotsPath(source), body })));
  for (const { metadata } of data.snapshots)
    for (; ; await world.timers.sleep(pollMs)) {
      const { status } = await client.json<VolumeSnapshot>({ path: `${snapshotsPath(source)}/${metadata.name}` });
      if (status?.readyToUse === true) break;
      if (status?.error !== undefined) throw new Error(`the data cannot be copied: ${status.error.message ?? ''}`);
    }
  const path = pathOf(resourceOf(resources.persistentVolumeClaims), target.namespace);
  await Promise.all(data.claims.map((body) => created(client, { path, body })));
  await until(run, 'the volumes of the copy were not created', async () => {
    const waiting = (await claimsOf(target)).filter(
      ({ spec, status }) => spec?.dataSourceRef && status?.phase !== 'Bound',
    );
    return waiting[0]?.status?.conditions?.[0]?.message ?? waiting.length === 0;
  });
  if (data.sources.length === 0) return [{ subject: 'copy', result: 'note', text: 'the stack has no data yet' }];
  const seconds = ((world.clock.wallMs() - beginMs) / 1_000).toFixed(1);
  const directories = [...data.directories.keys()].filter((path) => !data.emptyDirectories.includes(path));
  const names = dataNames(data.sources, { directories });
  return [{ subject: 'copy', result: 'passed', text: `${names} in ${seconds} s` }];
}

/** A text from `isDone` says what it waits for. */
async function until(
  { source: { world } }: RehearsalRun,
  failure: string,
  isDone: () => Promise<boolean | string>,
): Promise<void> {
  for (const endMs = world.clock.wallMs() + preparationMs; ; await world.timers.sleep(pollMs)) {
    const state = await isDone();
    if (state === true) return;
    if (world.clock.wallMs() >= endMs)
      throw new Error(`${failure} within ${preparationMs / 1_000} s${state ? `: ${state}` : ''}`);
  }
}
