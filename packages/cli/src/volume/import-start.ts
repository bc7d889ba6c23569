import { randomUUID } from 'node:crypto';
import { type PersistentVolumeClaim, type Pod, volumeLabelOf } from '@berth/api';
import type { Restore, RestoreClaim } from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { stacksOfClaim } from '@berth/api/health';
import { isReleaseFinished, type StackRelease } from '@berth/api/stack';
import { restoresPath, serversLack } from '@berth/client';
import { awaitTurn, stackReleasePath, submitRelease } from '@berth/stack';
import { itemsOf, type VolumeContext } from './volume-access.ts';

/** The Restore that waits for the archive. */
export interface StartedImport {
  readonly restore: Restore;
  /** Resolves when other releases of the stack can begin. */
  untilEnd(): Promise<unknown>;
}

/** As for a deploy, the wait for another release ends after this time. */
const timeoutSeconds = 600;
const pollMs = 100;

/** An import into a volume that a stack owns or mounts takes its turn as a release of that stack. */
export async function startImport(
  given: VolumeContext,
  claim: PersistentVolumeClaim,
  upload: RestoreClaim,
): Promise<StartedImport> {
  const { namespace = '' } = claim.metadata;
  const pods = itemsOf<Pod>(given.client, `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`);
  const [stack] = stacksOfClaim(claim, await pods.catch(noneIfForbidden));
  if (stack === undefined) {
    const body = { metadata: { generateName: 'import-' }, spec: { claims: [upload] } };
    const restore = await given.client.json<Restore>({ method: 'POST', path: restoresPath(namespace), body });
    return { restore, untilEnd: async () => undefined };
  }
  const world = { clock: given.world.clock, timers: given.world.timers, random: { uuid: randomUUID } };
  const client = given.client.withRetries(world);
  const context = { ...given, client, namespace, stack, world };
  if (await serversLack(client, 'importReleases'))
    throw new Error(
      'nothing was changed: an import into a stack needs release 0.7.0 on all servers: run "berth upgrade"',
    );
  const request = { upload, details: { importInto: volumeLabelOf(claim) } };
  for (;;) {
    const turn = await awaitTurn(context, timeoutSeconds);
    const started = await submitRelease(context, request, { ...turn, timeoutSeconds });
    if (started === 'outdated') continue;
    const until = async (isReached: (release: StackRelease) => boolean) => {
      for (; ; await world.timers.sleep(pollMs)) {
        const release = await client.json<StackRelease>({ path: stackReleasePath(context, started.metadata.name) });
        if (isReleaseFinished(release) || isReached(release)) return release.status ?? {};
      }
    };
    const { message, phase, restore: name } = await until(({ status }) => status?.restore !== undefined);
    if (phase === 'Outdated') continue;
    if (name === undefined) throw new Error(`nothing was changed: ${message}`);
    const restore = await client.json<Restore>({ path: `${restoresPath(namespace)}/${name}` });
    return { restore, untilEnd: () => until(() => false) };
  }
}
