import {
  directoryCreatedAnnotation,
  localVolumeAffinity,
  localVolumeDriver,
  localVolumeFinalizer,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type VolumeDirectory,
} from '@berth/api';
import {
  type ClaimName,
  claimPath,
  directoriesOf,
  ifStatus,
  itemsOf,
  knownDirectories,
  type VolumeContext,
} from './volume-access.ts';

export interface AdoptionFlags {
  readonly node: string;
  readonly claim?: string;
  readonly namespace?: string;
  readonly size?: string;
  readonly allowIncomplete: boolean;
}

/** `berth volume adopt`: creates a volume for the directory, with the policy `Retain`, and the claim if it is missing. */
export async function adoptDirectory(context: VolumeContext, directory: string, flags: AdoptionFlags): Promise<number> {
  const { client, terminal } = context;
  const node = await client.json<Node>({ path: `/api/v1/nodes/${encodeURIComponent(flags.node)}` });
  const orphan = await findOrphan(context, directory, flags);
  const [lastNamespace, lastName] = orphan.claim?.split('/') ?? [];
  const claim = {
    name: flags.claim ?? lastName ?? '',
    namespace: flags.namespace ?? lastNamespace ?? client.namespace,
  };
  if (claim.name === '') throw new Error(`the last claim of ${directory} is not known: pass --claim NAME`);
  const existing = await client.json<PersistentVolumeClaim>({ path: claimPath(claim) }).catch(ifStatus(404));
  if (existing?.spec?.volumeName !== undefined)
    throw new Error(
      `claim ${claim.namespace}/${claim.name} already has a volume: pass another name with --claim, or delete the claim first`,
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
  const body = volumeFor(node, directory, claim, { accessModes, storageClassName, capacity: { storage } });
  const { metadata } = await client.json<PersistentVolume>({ method: 'POST', path: '/api/v1/persistentvolumes', body });
  if (existing === undefined) await client.json(creation).catch(ifStatus(409));
  terminal.line(
    `${directory} on ${flags.node} is now volume ${metadata.name} (${storage}), reserved for claim ${claim.namespace}/${claim.name}`,
  );
  return 0;
}

async function findOrphan(
  { client }: VolumeContext,
  directory: string,
  { allowIncomplete, node }: AdoptionFlags,
): Promise<VolumeDirectory> {
  const found = (await directoriesOf(client, node)).find((each) => each.directory === directory);
  if (found === undefined)
    throw new Error(`node ${node} has no directory ${directory}: "berth volume list" shows the orphaned ones`);
  if (knownDirectories(await itemsOf(client, '/api/v1/persistentvolumes')).has(`${node}/${directory}`))
    throw new Error(`${directory} on ${node} is not orphaned: it belongs to a volume`);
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
