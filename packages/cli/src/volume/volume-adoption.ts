import {
  adoptionOf,
  conflictOf,
  directoryCreatedAnnotation,
  isSameLocation,
  localVolumeAffinity,
  localVolumeDriver,
  localVolumeFinalizer,
  localVolumeLocation,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type VolumeDirectory,
  volumeAccess,
  volumeHistoryOf,
  withVolumeHistory,
} from '@berth/api';
import { copyStateOf } from '@berth/api/volume-copy';
import { stopCompletedJobs } from '@berth/stack';
import {
  type ClaimName,
  claimPath,
  directoriesOf,
  ifStatus,
  itemsOf,
  knownDirectories,
  namesakeUid,
  type VolumeContext,
} from './volume-access.ts';
import { showingPresentVolumes, withClaim } from './volume-names.ts';

const pollMs = 250;
/** After this time, the command fails, and the request stays. */
const switchTimeoutMs = 300_000;

export interface AdoptionFlags {
  readonly node: string;
  readonly claim?: string;
  readonly namespace?: string;
  readonly size?: string;
  readonly allowIncomplete: boolean;
  readonly replace: boolean;
}

/** `berth volume adopt`: creates a volume for the directory, with the policy `Retain`, and the claim if it is missing. */
export async function adoptDirectory(context: VolumeContext, directory: string, flags: AdoptionFlags): Promise<number> {
  const { client } = context;
  const node = await client.json<Node>({ path: `/api/v1/nodes/${encodeURIComponent(flags.node)}` });
  const orphan = await findDirectory(context, directory, flags);
  const [lastNamespace, lastName] = orphan.claim?.split('/') ?? [];
  const namespace = flags.namespace ?? lastNamespace ?? client.namespace;
  const adopt = (shown: VolumeContext, name: string) => adoptAs(shown, { name, namespace }, node, orphan, flags);
  if (flags.claim) return await withClaim(context, { text: flags.claim, namespace, creates: true }, adopt);
  if (flags.claim === '' || !lastName)
    throw new Error(`the last claim of ${directory} is not known: pass --claim NAME`);
  return await showingPresentVolumes(context, namespace, (terminal) => adopt({ ...context, terminal }, lastName));
}

async function adoptAs(
  context: VolumeContext,
  claim: ClaimName,
  node: Node,
  orphan: VolumeDirectory,
  flags: AdoptionFlags,
): Promise<number> {
  const { client, terminal } = context;
  const { directory } = orphan;
  const existing = await client.json<PersistentVolumeClaim>({ path: claimPath(claim) }).catch(ifStatus(404));
  const volumes = await itemsOf<PersistentVolume>(client, '/api/v1/persistentvolumes');
  const bound = volumes.find(({ metadata }) => metadata.name === existing?.spec?.volumeName);
  // In a conflict, the volume's own list of directories is outdated.
  const owners = volumes.filter((each) => each !== bound || conflictOf(volumeAccess(each)) === undefined);
  if (knownDirectories(owners).has(`${flags.node}/${directory}`))
    throw new Error(`${directory} on ${flags.node} is not orphaned: it belongs to a volume`);
  const otherUid = existing && namesakeUid(orphan, existing);
  if (otherUid !== undefined)
    terminal.error(
      `Warning: ${directory} was made for another claim (UID ${otherUid}) than the present ${orphan.claim}, so its data may belong to another team`,
    );
  if (existing !== undefined && bound !== undefined && flags.replace) {
    await stopCompletedJobs(context, [{ past: { metadata: { ...existing.metadata, ...claim } }, target: claim }], []);
    return await switchVolume(context, bound, node, directory);
  }
  // A claim that `berth restore` has created waits for a volume with its former name.
  const volumeName = existing?.spec?.volumeName;
  if (volumeName !== undefined && !(flags.replace && existing?.status?.phase === 'Pending'))
    throw new Error(
      `claim ${claim.namespace}/${claim.name} already has a volume: pass another name with --claim, or --replace to switch that volume to the directory`,
    );
  const storage = existing?.spec?.resources?.requests?.['storage'] ?? flags.size ?? defaultSize(orphan);
  const { accessModes = ['ReadWriteOnce'], storageClassName = 'standard' } = existing?.spec ?? {};
  const creation = {
    method: 'POST',
    path: `/api/v1/namespaces/${encodeURIComponent(claim.namespace)}/persistentvolumeclaims`,
    body: { metadata: claim, spec: { accessModes, storageClassName, resources: { requests: { storage } } } },
  } as const;
  if (existing === undefined) await client.json({ ...creation, query: { dryRun: 'All' } });
  // The volume comes first. Otherwise a waiting pod would get a new, empty one.
  const volume = volumeFor(node, directory, claim, { accessModes, storageClassName, capacity: { storage } });
  const body = { ...volume, metadata: { ...volume.metadata, ...(volumeName && { name: volumeName }) } };
  const { metadata } = await client.json<PersistentVolume>({ method: 'POST', path: '/api/v1/persistentvolumes', body });
  if (existing === undefined) await client.json(creation).catch(ifStatus(409));
  terminal.line(
    `${directory} on ${flags.node} is now volume ${metadata.name} (${storage}), reserved for claim ${claim.namespace}/${claim.name}`,
  );
  return 0;
}

/** Asks the cluster to stop the volume's pods and switch it to the directory, and waits for that. */
async function switchVolume(
  { client, terminal, world }: VolumeContext,
  volume: PersistentVolume,
  node: Node,
  directory: string,
): Promise<number> {
  const { name } = volume.metadata;
  const adoption = { nodeName: node.metadata.name ?? '', directory };
  const before = localVolumeLocation(volume);
  if (before === undefined) throw new Error(`volume ${name} is not a local volume: pass another name with --claim`);
  const { reason, state } = volumeAccess(volume);
  if (state !== 'open' && state !== 'outdated')
    throw new Error(`volume ${name} ${reason}: try again when that has ended`);
  const path = `/api/v1/persistentvolumes/${name}`;
  const body = withVolumeHistory(volume, { ...volumeHistoryOf(volume), adoption });
  let current = await client.json<PersistentVolume>({ method: 'PUT', path, body });
  terminal.line(
    `stopping the pods of volume ${name} on ${before.nodeName}; if that node is lost, run "berth node remove ${before.nodeName}"`,
  );
  const { complete, nodeName = '' } = copyStateOf(current).standby ?? {};
  for (let waitedMs = 0; adoptionOf(volumeAccess(current)) !== undefined; waitedMs += pollMs) {
    if (waitedMs >= switchTimeoutMs)
      throw new Error(
        `the volume will switch when its pods have stopped: if their node is lost, run "berth node remove ${before.nodeName}"`,
      );
    await world.timers.sleep(pollMs);
    current = await client.json({ path });
  }
  if (!isSameLocation(adoption, localVolumeLocation(current)))
    throw new Error(`volume ${name} was not switched: the node was removed, or another directory was adopted`);
  const { claimRef } = volume.spec ?? {};
  const user = claimRef === undefined ? '' : `, of claim ${claimRef.namespace}/${claimRef.name}`;
  terminal.line(`${directory} on ${adoption.nodeName} is now volume ${name}${user}`);
  if (!isSameLocation(adoption, before)) terminal.line(`any data in ${before.directory} on ${before.nodeName} is kept`);
  if (complete && !complete.isLost && complete.directory !== directory)
    terminal.line(`the standby copy ${complete.directory} on ${nodeName} is kept as an orphan`);
  return 0;
}

async function findDirectory(
  { client }: VolumeContext,
  directory: string,
  { allowIncomplete, node }: AdoptionFlags,
): Promise<VolumeDirectory> {
  const found = (await directoriesOf(client, node)).find((each) => each.directory === directory);
  if (found === undefined)
    throw new Error(`node ${node} has no directory ${directory}: "berth volume list" shows the orphaned ones`);
  if (found.isIncomplete === true && !allowIncomplete)
    throw new Error(
      `${directory} is an interrupted copy, so files may be missing: pass --allow-incomplete to adopt it anyway`,
    );
  return found;
}

function defaultSize({ directory, usedBytes }: VolumeDirectory): string {
  if (usedBytes === undefined) throw new Error(`the size of ${directory} could not be measured: pass --size`);
  return `${Math.max(1, Math.ceil((2 * usedBytes) / 2 ** 30))}Gi`;
}

function volumeFor(
  node: Node,
  directory: string,
  claimRef: ClaimName,
  spec: NonNullable<PersistentVolume['spec']>,
): PersistentVolume {
  const { name = '' } = node.metadata;
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: {
      generateName: 'adopted-',
      annotations: { [directoryCreatedAnnotation]: 'adopted', 'pv.kubernetes.io/provisioned-by': localVolumeDriver },
      finalizers: [localVolumeFinalizer],
    },
    spec: {
      ...spec,
      claimRef,
      persistentVolumeReclaimPolicy: 'Retain',
      csi: { driver: localVolumeDriver, volumeHandle: directory, volumeAttributes: { node: name } },
      nodeAffinity: localVolumeAffinity(node),
    },
  };
}
