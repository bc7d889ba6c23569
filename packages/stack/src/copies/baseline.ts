// The baseline of a rehearsal: a clone of the copy's volumes from before anything has run on them.
import { type PersistentVolumeClaim, resources } from '@berth/api';
import { baselineClaimName } from '@berth/api/databases';
import { pathOf } from '@berth/client/basics';
import { templateOf, type Workload } from '@berth/compose';
import { beginRemoval, objectsOf, resourceOf } from '../cluster/stack-objects.ts';
import { type CopyData, claimLike } from './copy-data.ts';
import { createClaims, untilFilled } from './copy-filling.ts';
import { writeRelease } from './copy-rollout.ts';
import type { CopyRun } from './copy-run.ts';
import type { CopySession } from './copy-session.ts';
import type { CopyService } from './copy-workloads.ts';
import { volumeNames } from './report-words.ts';

const pollMs = 100;

export async function createBaseline(run: CopyRun, data: CopyData): Promise<void> {
  const names = volumeNames(data);
  const clones = data.claims.flatMap((claim): PersistentVolumeClaim | readonly [] => {
    const { name = '' } = claim.metadata;
    const clone = claimLike(claim, { source: { kind: 'PersistentVolumeClaim', name } });
    return names.has(name) ? { ...clone, metadata: { ...clone.metadata, name: baselineClaimName(name) } } : [];
  });
  await createClaims(run, clones);
  await untilFilled(run);
}

/** The nodes then discard their comparisons. */
export async function removeBaseline({ target }: CopyRun, data: CopyData): Promise<void> {
  for (const name of volumeNames(data).keys()) {
    const path = pathOf(resourceOf(resources.persistentVolumeClaims), target.namespace, baselineClaimName(name));
    await beginRemoval(target.client, path);
  }
}

/** The same copy, with services that mount the baseline. */
export function onBaseline(session: CopySession): CopySession {
  const names = volumeNames(session.data);
  const moved = (service: CopyService): CopyService => {
    const template = templateOf(service.workload);
    const volumes = template.spec?.volumes?.map(({ persistentVolumeClaim: claim, ...volume }) => {
      if (claim === undefined) return volume;
      const claimName = names.has(claim.claimName) ? baselineClaimName(claim.claimName) : claim.claimName;
      return { ...volume, persistentVolumeClaim: { ...claim, claimName } };
    });
    const spec = { ...service.workload.spec, template: { ...template, spec: { ...template.spec, volumes } } };
    return volumes === undefined ? service : { ...service, workload: { ...service.workload, spec } as Workload };
  };
  return {
    ...session,
    servicesOf: (release) => session.servicesOf(release).map(moved),
    async databasesOf(release) {
      return (await session.databasesOf(release)).map(moved);
    },
  };
}

/** A service that still ran would reach the servers of the next data by the same names. */
export async function stopServices(run: CopyRun): Promise<void> {
  const { target } = run;
  await writeRelease(run, [], []);
  const endMs = target.world.clock.wallMs() + run.timeoutSeconds * 1_000;
  for (; (await objectsOf(target, resources.pods)).length > 0; await target.world.timers.sleep(pollMs))
    if (target.world.clock.wallMs() >= endMs)
      throw new Error(`the services of the copy have not stopped within ${run.timeoutSeconds} s`);
}
