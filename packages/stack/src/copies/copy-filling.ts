// The phases before the first service of a copy starts.

import { formatDuration, localVolumeDriver, resources, sealObstacle } from '@berth/api';
import type { ReportLine } from '@berth/api/stack';
import type { VolumeSnapshot } from '@berth/api/volume-copy';
import { localityTest } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import { templateOf } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { created, resourceOf } from '../cluster/stack-objects.ts';
import { hasNamespace } from '../cluster/stack-scope.ts';
import { claimsOf } from '../releases/stack-data.ts';
import { dataNames, snapshotsPath } from '../releases/stack-snapshots.ts';
import type { CopyData } from './copy-data.ts';
import type { CopyRun } from './copy-run.ts';
import type { CopyService } from './copy-workloads.ts';

const pollMs = 100;
const quickCaptureMs = 5_000;
/** The namespace and the claims need no copying, so the copy ends if they take longer. */
const preparationMs = 60_000;

/** Why the stack cannot be copied. */
export async function copyObstacle(
  { source }: CopyRun,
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
  return undefined;
}

export function missingRoom({ ports }: CopyRun, { sources }: CopyData): Promise<string | undefined> {
  return ports.missingRoom(sources.map(({ metadata }) => metadata.name ?? ''));
}

/** The controller creates it, and the author has no rights there before. */
export async function untilNamespace(run: CopyRun): Promise<void> {
  await until(run, 'the namespace of the copy was not created', () => hasNamespace(run.target).catch(() => false));
}

export async function createClaims({ target }: CopyRun, claims: CopyData['claims']): Promise<void> {
  const path = pathOf(resourceOf(resources.persistentVolumeClaims), target.namespace);
  await Promise.all(claims.map((body) => created(target.client, { path, body })));
}

/** Creates the snapshots together, so that their moments are close, and waits for them. */
export async function captureData(
  run: CopyRun,
  context: DeployContext,
  snapshots: readonly VolumeSnapshot[],
): Promise<void> {
  const { client, world } = context;
  await Promise.all(snapshots.map((body) => created(client, { path: snapshotsPath(context), body })));
  const slowMs = world.clock.wallMs() + quickCaptureMs;
  for (const { metadata, spec } of snapshots) {
    const claim = spec?.source?.persistentVolumeClaimName ?? '';
    const message = `waiting for the node to capture ${claim}`;
    for (; ; await world.timers.sleep(pollMs)) {
      const { status } = await client.json<VolumeSnapshot>({ path: `${snapshotsPath(context)}/${metadata.name}` });
      if (status?.readyToUse === true) break;
      if (status?.error !== undefined) throw new Error(captureFailure(claim, status.error.message ?? ''));
      if (world.clock.wallMs() >= slowMs) await run.save({ message });
    }
  }
}

/** The user has made no snapshot and no pod, so the remedies of a snapshot's error need other words. */
export function captureFailure(claim: string, error: string): string {
  const cause = error
    .replace(`${localVolumeDriver}: `, '')
    .replace('To try again, create a new snapshot', 'If the node was only busy, repeat the command')
    .replace(/(berth\.dev\/\S+) on the pod/, '$1 in the `annotations` of the services that mount it');
  return `the volume ${claim} cannot be copied: ${cause}`;
}

export function elapsedText({ source }: CopyRun, beginMs: number): string {
  const ms = source.world.clock.wallMs() - beginMs;
  return ms < 120_000 ? `${(ms / 1_000).toFixed(1)} s` : formatDuration(ms);
}

/** Data that is not taken over is copied, which takes as long as it needs. */
export async function untilFilled(run: CopyRun): Promise<void> {
  const { source, target } = run;
  for (let isCopying = true; isCopying; await source.world.timers.sleep(isCopying ? pollMs : 0))
    await until(run, 'the volumes of the copy were not created', async () => {
      const waiting = (await claimsOf(target)).find(
        ({ spec, status }) => spec?.dataSourceRef && status?.phase !== 'Bound',
      );
      const { message = '', reason } = waiting?.status?.conditions?.[0] ?? {};
      if (reason === 'CopyFailed')
        throw new Error(`the data of ${waiting?.metadata.name} cannot be copied: ${message}`);
      isCopying = reason === 'Provisioning';
      return waiting === undefined || isCopying || message;
    });
}

export async function fillCopy(run: CopyRun, data: CopyData): Promise<readonly ReportLine[]> {
  const { source } = run;
  const beginMs = source.world.clock.wallMs();
  await untilNamespace(run);
  await captureData(run, source, data.snapshots);
  await createClaims(run, data.claims);
  await untilFilled(run);
  if (data.sources.length === 0) return [{ subject: 'copy', result: 'note', text: 'the stack has no data yet' }];
  const directories = [...data.directories.keys()].filter((path) => !data.emptyDirectories.includes(path));
  const names = dataNames(data.sources, { directories });
  return [{ subject: 'copy', result: 'passed', text: `${names} in ${elapsedText(run, beginMs)}` }];
}

/** A text from `isDone` says what it waits for. */
export async function until(
  { source: { world } }: CopyRun,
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
