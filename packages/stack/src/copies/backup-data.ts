// A copy that gets its release and its data from a backup. The nodes restore its claims as for any other restore.

import {
  type ApiObject,
  backupDamageText,
  formatBytes,
  isTimeZoneFile,
  type PersistentVolumeClaim,
  type PodSpec,
  resources,
  type Secret,
} from '@berth/api';
import {
  awaitsRestore,
  type BackupContents,
  outermostPaths,
  type Restore,
  restoreFromAnnotation,
  restoreSourceOf,
  storedBackups,
} from '@berth/api/backup';
import type { SavedContent } from '@berth/api/databases';
import { copiedPartName, type ReportLine, stackLabel } from '@berth/api/stack';
import { templateOf } from '@berth/compose';
import { contentKey, contentsOf } from '../cluster/content-versions.ts';
import { objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { isLogin } from '../records/release-content.ts';
import { releasesIn } from '../records/release-records.ts';
import { claimsIn } from '../releases/pod-claims.ts';
import { claimsOf } from '../releases/stack-data.ts';
import { dataNames, groupsOf } from '../releases/stack-snapshots.ts';
import { type CopyData, claimLike } from './copy-data.ts';
import { createClaims, elapsedText, untilNamespace } from './copy-filling.ts';
import { type CopyInputs, storedInputs } from './copy-releases.ts';
import type { CopyRun } from './copy-run.ts';
import type { CopyService } from './copy-workloads.ts';

type Claim = PersistentVolumeClaim;

export interface SavedStack extends CopyInputs {
  readonly saved: BackupContents;
}

/** The backup itself is at fault. */
export class BackupFault extends Error {}

const pollMs = 250;
const selectedNodeAnnotation = 'volume.kubernetes.io/selected-node';
const nameOf = ({ metadata }: ApiObject): string => metadata.name ?? '';

function readBackup<T>({ ports, source }: CopyRun, query: Readonly<Record<string, string | boolean>> = {}): Promise<T> {
  const { at = 'backup', backup = '', target = 'default' } = ports.copy.spec.data ?? {};
  const path = `/apis/berth.dev/v1/namespaces/${source.namespace}/${storedBackups.plural}/${encodeURIComponent(backup)}/restore`;
  return source.client.json({ method: 'POST', path, query: { target, at, ...query } });
}

/** The release that served when the backup was made, with the configs and secrets of that time. */
export async function savedStack(run: CopyRun): Promise<SavedStack> {
  const { source } = run;
  // Without `replace`, the answer lacks the host directories that the stack still has.
  const saved = await readBackup<BackupContents>(run, { replace: true });
  const ofKind = <T extends ApiObject>(kind: string) => saved.objects.filter((each): each is T => each.kind === kind);
  const members = saved.objects.filter(
    (each) => each.metadata.labels?.[stackLabel] === source.stack && each.kind !== 'PersistentVolumeClaim',
  );
  const served = (await releasesIn(source, ofKind<Secret>('Secret'))).findLast(({ result }) => result === 'served');
  const contents = [...ofKind('ConfigMap'), ...ofKind('Secret')];
  const inputs = storedInputs(served, members, { claims: ofKind<Claim>('PersistentVolumeClaim'), contents });
  if (inputs.planned.workloads.length === 0) throw new Error(`the backup has no service of the stack ${source.stack}`);
  const needed = inputs.planned.workloads.flatMap(({ workload }) => contentsOf(templateOf(workload).spec));
  // An old login would not work anyway, and the present one is not withheld.
  const logins = (await objectsOf(source, resources.secrets)).filter(isLogin);
  const missing = needed.filter((key) => ![...contents, ...logins].some((each) => contentKey(each) === key));
  const withheld = saved.withheld.find((text) => missing.some((key) => text.startsWith(`${key.replace('/', ' ')}:`)));
  if (withheld !== undefined) throw new Error(`you may not read ${withheld}. Ask an administrator to run the command`);
  return { ...inputs, contents: [...logins, ...contents], saved };
}

function specsOf({ planned }: CopyInputs): readonly PodSpec[] {
  return planned.workloads.flatMap(({ workload }) => templateOf(workload).spec ?? []);
}

/** Its `claims` lack their sources, which are signed for the namespace of the copy. */
export function backupData(stack: SavedStack): CopyData {
  const { hostPaths = {}, sources: signed } = stack.saved;
  const used = stack.claims.filter((claim) => specsOf(stack).flatMap(claimsIn).includes(nameOf(claim)));
  const sources = used.filter((claim) => Object.hasOwn(signed, nameOf(claim)));
  const paths = outermostPaths(sources.flatMap((claim) => hostPaths[nameOf(claim)] ?? []));
  const holderOf = (path: string) => sources.find((claim) => hostPaths[nameOf(claim)]?.includes(path)) as Claim;
  return {
    ...{ sources, snapshots: [], newDirectories: [], emptyDirectories: [] },
    directories: new Map(paths.map((path) => [path, copiedPartName(path)])),
    claims: [
      ...used.map((claim) => claimLike(claim)),
      ...paths.map((path) => claimLike(holderOf(path), { name: copiedPartName(path), part: path })),
    ],
  };
}

/** By the name of a claim of the copy, the size of its files in the backup. */
export function savedBytes({ saved }: SavedStack): ReadonlyMap<string, number> {
  return new Map(
    Object.entries(saved.sources).flatMap(([claim, text]) => {
      const { bytes = 0, hostDirectories = [] } = restoreSourceOf(text) ?? {};
      return [
        [claim, bytes] as const,
        ...hostDirectories.map((each) => [copiedPartName(each.path), each.bytes] as const),
      ];
    }),
  );
}

/** By the name of a claim of the copy, what production had at the time of the backup. */
export function savedContents({ saved }: SavedStack): ReadonlyMap<string, SavedContent> {
  return new Map(Object.entries(saved.contents ?? {}).map(([part, content]) => [copiedPartName(part), content]));
}

/** By service, the data directories of the servers that it ran at the time of the backup. */
export function savedDirectories(stack: SavedStack): ReadonlyMap<string, readonly string[]> {
  const servers = [...savedContents(stack).values()].flatMap((each) => each.servers);
  const byService = [...Map.groupBy(servers, ({ service }) => service)];
  return new Map(byService.map(([service, own]) => [service, own.map(({ directory }) => directory)]));
}

/** By claim of the copy, its node. Services that need nothing of their present node go to another one together. */
export async function placeBackup(
  { ports }: CopyRun,
  stack: SavedStack,
  data: CopyData,
  services: readonly CopyService[],
): Promise<ReadonlyMap<string, string>> {
  const specs = services.flatMap(({ workload }) => templateOf(workload).spec ?? []);
  const needsNode = ({ affinity, nodeName, nodeSelector = {}, volumes = [] }: PodSpec): boolean =>
    Boolean(nodeName || affinity?.nodeAffinity || Object.keys(nodeSelector).length) ||
    volumes.some(({ hostPath }) => hostPath !== undefined && !isTimeZoneFile(hostPath.path));
  const boundNames = specs.filter(needsNode).flatMap(claimsIn);
  const { bound = [], free = [] } = Object.groupBy(groupsOf(data.claims, specs), (group) =>
    group.some((claim) => boundNames.includes(nameOf(claim))) ? 'bound' : 'free',
  );
  const [sizes, nodes] = [savedBytes(stack), new Map<string, string>()];
  for (const group of [...bound, ...(free.length > 0 ? [free.flat()] : [])]) {
    const claims = group.map(nameOf);
    const bytes = claims.reduce((sum, name) => sum + (sizes.get(name) ?? 0), 0);
    const choice = await ports.nodeFor({ claims, bytes, isBound: bound.includes(group) });
    if ('obstacle' in choice) throw new Error(choice.obstacle);
    for (const name of claims) nodes.set(name, choice.nodeName);
  }
  return nodes;
}

/** A repetition leaves the claims that exist as they are. */
export async function restoreCopy(
  run: CopyRun,
  stack: SavedStack,
  data: CopyData,
  services: readonly CopyService[],
): Promise<readonly ReportLine[]> {
  const { target } = run;
  const beginMs = target.world.clock.wallMs();
  await untilNamespace(run);
  // The nodes may have removed the images of an old release.
  if (stack.saved.images?.length) await readBackup(run, { images: true });
  if ((await claimsOf(target)).length < data.claims.length) {
    const nodes = await placeBackup(run, stack, data, services);
    const { sources } = await readBackup<BackupContents>(run, { into: target.namespace });
    const withSource = (claim: Claim): Claim => {
      const [source, node = ''] = [sources[nameOf(claim)], nodes.get(nameOf(claim))];
      const added = source && { [restoreFromAnnotation]: source, [selectedNodeAnnotation]: node };
      return { ...claim, metadata: { ...claim.metadata, annotations: { ...claim.metadata.annotations, ...added } } };
    };
    await createClaims(run, data.claims.map(withSource));
  }
  await untilRestored(run);
  const nodes = new Set((await run.ports.placesOf(target.namespace)).values().map(({ nodeName }) => nodeName));
  const sizes = savedBytes(stack);
  const bytes = data.claims.reduce((sum, claim) => sum + (sizes.get(nameOf(claim)) ?? 0), 0);
  const names = dataNames(data.sources, { directories: [...data.directories.keys()] });
  const text = `${names} with ${formatBytes(bytes)} on ${[...nodes].join(', ')} in ${elapsedText(run, beginMs)}`;
  if (data.sources.length === 0)
    return [{ subject: 'restore', result: 'note', text: 'the backup has no data of the stack' }];
  return [{ subject: 'restore', result: 'passed', text }];
}

async function untilRestored(run: CopyRun): Promise<void> {
  const { target } = run;
  for (; ; await target.world.timers.sleep(pollMs)) {
    const [claims, restores] = await Promise.all([
      claimsOf(target),
      objectsOf<StackObject & Restore>(target, resources.restores),
    ]);
    const states = restores.flatMap(({ status }) => status?.claims ?? []);
    const { error, name } = states.find((each) => each.error !== undefined) ?? {};
    if (error !== undefined) {
      const text = `claim ${name} cannot be restored: ${error}`;
      throw error.includes(backupDamageText) ? new BackupFault(text) : new Error(text);
    }
    if (!claims.some((claim) => awaitsRestore(claim))) return;
    const progress = states.flatMap((each) => (each.progress ? `${each.name}: ${each.progress}` : []));
    await run.save({ message: progress.join('; ') || undefined });
  }
}
