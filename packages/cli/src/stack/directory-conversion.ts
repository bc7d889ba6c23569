// A deploy of a protected stack moves the data of its host directories into claims, because only claims get standby copies.

import {
  isWithin,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  resources,
} from '@berth/api';
import { hostDirectoriesAnnotation, hostDirectoriesOf, hostMountsOf } from '@berth/api/backup';
import { convertedFromAnnotation } from '@berth/api/stack';
import { found } from '@berth/client';
import { templateOf } from '@berth/compose';
import {
  applyObject,
  claimsIn,
  isStoppedService,
  type LiveService,
  liveServices,
  manifestOf,
  objectsOf,
  removeObject,
  type StackObject,
  type StackPlan,
  selectorOf,
  startServices,
  stopServices,
  targetOfObject,
} from '@berth/stack';
import { messageOf } from '@berth/world';
import { packedBytes } from '../volume/directory-packing.ts';
import { pathSource } from '../volume/import-sources.ts';
import { claimPath, ifStatus } from '../volume/volume-access.ts';
import { importInto } from '../volume/volume-import.ts';
import { areLocal, knownNodes } from './local-plan.ts';
import type { StackContext } from './stack-context.ts';
import { storedProtection } from './stack-protection.ts';

const contentType = 'application/merge-patch+json';

function hostMounts({ workload }: LiveService) {
  return hostMountsOf(templateOf(workload).spec ?? { containers: [] });
}

/** The services that can see or change the data of the directory. */
function usersOf(path: string, services: Iterable<LiveService>): readonly LiveService[] {
  return [...services].filter((service) =>
    hostMounts(service).some((each) => isWithin(path, each.path) || (each.isWritten && isWithin(each.path, path))),
  );
}

/** An interrupted conversion leaves its services without pods. Their volumes name the node, if the user may read them. */
async function nodesOf(
  { client, namespace }: StackContext,
  { allPods, workload }: LiveService,
): Promise<readonly string[]> {
  const names = allPods.flatMap(({ spec }) => spec.nodeName ?? []);
  if (names.length > 0) return names;
  for (const name of claimsIn(templateOf(workload).spec ?? { containers: [] })) {
    const { volumeName } = (await found<PersistentVolumeClaim>(client, claimPath({ name, namespace })))?.spec ?? {};
    const path = `/api/v1/persistentvolumes/${volumeName}`;
    const volume = volumeName && (await found<PersistentVolume>(client, path).catch(ifStatus(403)));
    const location = volume ? localVolumeLocation(volume) : undefined;
    if (location !== undefined) return [location.nodeName];
  }
  return [];
}

/** The sizes of the paths that a protected stack writes to on exactly one node, if that node is this machine. */
export async function convertiblePaths(context: StackContext): Promise<ReadonlyMap<string, number>> {
  const sizes = new Map<string, number>();
  const services = [...(await liveServices(context)).values()];
  const written = new Set(services.flatMap(hostMounts).flatMap(({ isWritten, path }) => (isWritten ? path : [])));
  if (written.size === 0 || (await storedProtection(context)) === undefined) return sizes;
  const nodes = (await knownNodes(context)) ?? [];
  for (const path of written) {
    const users = usersOf(path, services);
    const names = new Set((await Promise.all(users.map((each) => nodesOf(context, each)))).flat());
    const own = nodes.filter(({ name }) => names.has(name));
    const isHere = names.size === 1 && own.length === 1 && areLocal(own);
    if (!isHere || users.some(({ workload }) => workload.kind === 'DaemonSet')) continue;
    // A directory that this user cannot read stays, and the deploy's warning names the remedy.
    const bytes = await packedBytes(path).catch(() => undefined);
    if (bytes !== undefined) sizes.set(path, bytes);
  }
  return sizes;
}

/**
 * Stops the services, copies the directories, and deletes the services, so that no earlier revision can start on a
 * directory again. Only then do the claims count as the place of the data. The deploy creates the services again.
 */
export async function convertDirectories(context: StackContext, plan: StackPlan, timeoutMs: number): Promise<void> {
  const { client, namespace, terminal } = context;
  const { conversions = [] } = plan;
  const live = await liveServices(context);
  const users = [...new Set(conversions.flatMap(({ path }) => usersOf(path, live.values())))];
  const namesOf = (services: readonly LiveService[]) => services.map(({ workload }) => workload.metadata.name ?? '');
  try {
    await stopServices(context, namesOf(users), { timeoutMs });
    for (const { claimName, path } of conversions) await copyDirectory(context, plan, { claimName, path });
  } catch (cause) {
    const running = namesOf(users.filter(({ workload }) => !isStoppedService(workload)));
    if (running.length > 0) await startServices(context, running, { timeoutMs, wait: false });
    throw new Error(`nothing was deployed, and the services keep their directories: ${messageOf(cause)}`, { cause });
  }
  terminal.line(`${namesOf(users).join(', ')} will be created again. If this deploy ends before that, repeat it`);
  for (const { workload } of users) await removeObject(context, targetOfObject(manifestOf(workload), namespace));
  for (const { claimName: name, path } of conversions) {
    const body = { metadata: { annotations: { [convertedFromAnnotation]: path } } };
    await client.json({ method: 'PATCH', path: claimPath({ name, namespace }), contentType, body });
    terminal.line(`${path} stays on its node, and is no longer used`);
  }
  await endBackups(context, conversions);
}

/** The claims that have pinned the services stay, so that a rollback finds the node of the directories. */
async function endBackups(context: StackContext, conversions: readonly { readonly path: string }[]): Promise<void> {
  const { client, namespace, stack } = context;
  const kind = resources.persistentVolumeClaims;
  for (const claim of await objectsOf<StackObject & PersistentVolumeClaim>(context, kind, selectorOf(stack))) {
    const listed = hostDirectoriesOf(claim);
    const kept = listed.filter((each) => !conversions.some(({ path }) => isWithin(path, each)));
    if (kept.length === listed.length) continue;
    const annotations = { [hostDirectoriesAnnotation]: kept.length === 0 ? null : JSON.stringify(kept) };
    const path = claimPath({ name: claim.metadata.name, namespace });
    await client.json({ method: 'PATCH', path, contentType, body: { metadata: { annotations } } });
  }
}

async function copyDirectory(
  context: StackContext,
  { live, shared }: StackPlan,
  { claimName: name, path }: { readonly claimName: string; readonly path: string },
): Promise<void> {
  const planned = shared.filter(({ kind, metadata }) => kind === 'PersistentVolumeClaim' && metadata.name === name);
  for (const claim of planned) await applyObject(context, manifestOf(claim), { dryRun: false });
  const placedWith = usersOf(path, live.values()).flatMap(({ workload }) =>
    claimsIn(templateOf(workload).spec ?? { containers: [] }),
  );
  const claim = await context.client.json<PersistentVolumeClaim>({
    path: claimPath({ name, namespace: context.namespace }),
  });
  await importInto(context, claim, await pathSource(path), { placedWith: [...new Set(placedWith)] });
}
