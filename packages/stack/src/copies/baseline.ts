// The baseline of a rehearsal: a clone of the copy's volumes from before anything has run on them.
import { type PersistentVolumeClaim, resources } from '@berth/api';
import { isPinClaim } from '@berth/api/backup';
import { baselineClaimName, scriptsClaimName } from '@berth/api/databases';
import { pathOf } from '@berth/client/basics';
import { templateOf, type Workload } from '@berth/compose';
import { beginRemoval, objectsOf, resourceOf } from '../cluster/stack-objects.ts';
import { claimsOf } from '../releases/stack-data.ts';
import { type CopyData, claimLike } from './copy-data.ts';
import { createClaims, untilFilled } from './copy-filling.ts';
import { writeRelease } from './copy-rollout.ts';
import type { CopyRun } from './copy-run.ts';
import type { CopySession } from './copy-session.ts';
import type { CopyService } from './copy-workloads.ts';
import { volumeNames } from './report-words.ts';

const pollMs = 100;

const nameOf = ({ metadata }: PersistentVolumeClaim): string => metadata.name ?? '';

/** The clone of a claim without a source is empty. */
async function createClones(
  run: CopyRun,
  claims: readonly PersistentVolumeClaim[],
  cloneName: (claim: string) => string,
  sourceOf: (claim: string) => string | undefined,
): Promise<void> {
  const clones = claims.map((claim): PersistentVolumeClaim => {
    const name = sourceOf(nameOf(claim));
    const clone = claimLike(claim, name === undefined ? {} : { source: { kind: 'PersistentVolumeClaim', name } });
    return { ...clone, metadata: { ...clone.metadata, name: cloneName(nameOf(claim)) } };
  });
  await createClaims(run, clones);
  await untilFilled(run);
}

export async function createBaseline(run: CopyRun, data: CopyData): Promise<void> {
  const names = volumeNames(data);
  const claims = data.claims.filter((claim) => names.has(nameOf(claim)));
  await createClones(run, claims, baselineClaimName, (name) => name);
}

/** Gives the same copy, with services that mount these claims as they were before anything ran. */
export async function onFurtherClones(session: CopySession, wanted: readonly string[]): Promise<CopySession> {
  const { data, run } = session;
  const names = volumeNames(data);
  const claims = data.claims.filter((claim) => wanted.includes(nameOf(claim)) && !isPinClaim(claim));
  await createClones(run, claims, scriptsClaimName, (name) => (names.has(name) ? baselineClaimName(name) : undefined));
  return withClaims(session, new Set(claims.map(nameOf)), scriptsClaimName);
}

/** The nodes then discard their comparisons. */
export async function removeBaseline({ target }: CopyRun, data: CopyData): Promise<void> {
  const clones = data.claims.map(nameOf).flatMap((name) => [baselineClaimName(name), scriptsClaimName(name)]);
  for (const name of (await claimsOf(target)).map(nameOf).filter((each) => clones.includes(each))) {
    const path = pathOf(resourceOf(resources.persistentVolumeClaims), target.namespace, name);
    await beginRemoval(target.client, path);
  }
}

/** The same copy, with services that mount the baseline. */
export function onBaseline(session: CopySession): CopySession {
  return withClaims(session, new Set(volumeNames(session.data).keys()), baselineClaimName);
}

function withClaims(
  session: CopySession,
  names: ReadonlySet<string>,
  cloneName: (claim: string) => string,
): CopySession {
  const moved = (service: CopyService): CopyService => {
    const template = templateOf(service.workload);
    const volumes = template.spec?.volumes?.map(({ persistentVolumeClaim: claim, ...volume }) => {
      if (claim === undefined) return volume;
      const claimName = names.has(claim.claimName) ? cloneName(claim.claimName) : claim.claimName;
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
