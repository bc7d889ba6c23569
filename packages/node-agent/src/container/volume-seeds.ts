import { Readable } from 'node:stream';
import { imageNamespace, isNamespaceImage, type Pod, type VolumeSeed, volumeHandoversOf } from '@berth/api';
import { copyWritersOf } from '@berth/api/stack';
import type { Engine } from '../engine/engine.ts';
import { filesImage } from '../image/image-endpoints.ts';
import { findImageFor, type ImageOwner, markOwner } from '../image/image-ownership.ts';
import { parseIdentity } from '../pod-model/container-identity.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import { type FillRequest, fillFromImage } from '../volume/image-files.ts';
import { volumePath } from '../volume/pod-files.ts';
import { type Writer, withWritableEntries } from './copy-owners.ts';
import { dockerIds } from './strict-user.ts';

type SeedRequest = Omit<FillRequest, 'image' | 'engine'> & {
  readonly engine: Engine;
  readonly owner: ImageOwner;
  readonly config: ConfigView;
};

/** Fills the empty volumes of a pod from images of its namespace. It has to run before sub-paths are created in them. */
export async function seedVolumes(
  request: SeedRequest,
  pod: Pod,
  seeds: Readonly<Record<string, VolumeSeed>>,
): Promise<void> {
  for (const [name, seed] of Object.entries(seeds)) {
    const volume = pod.spec.volumes?.find((each) => each.name === name);
    const claim = volume?.persistentVolumeClaim;
    if (volume === undefined || (volume.emptyDir === undefined && (claim === undefined || claim.readOnly === true)))
      throw new PodStepError(
        'CreateContainerConfigError',
        `seeds: volume "${name}" must be an emptyDir or a writable claim of the pod`,
      );
    if (imageNamespace(seed.image) !== request.owner.namespace)
      throw new PodStepError('CreateContainerConfigError', `seeds: ${seed.image} must be an image of the namespace`);
    await seedVolume(request, volumePath(request.directories, pod, volume), seed, claim?.claimName);
  }
}

/** The users of all services that write to a claim, because the pod that fills it may belong to any of them. */
async function writersOf({ config, engine, labels, owner }: SeedRequest, claimName = ''): Promise<readonly Writer[]> {
  const { metadata = {} } = config.get('PersistentVolumeClaim', owner.namespace, claimName) ?? {};
  const writers: Writer[] = [];
  for (const { image, lacksOverride, subPath = '', user = '' } of copyWritersOf(metadata)) {
    const isPresent = (await findImageFor(engine, image, owner)) !== undefined;
    const ids = isPresent
      ? await dockerIds({ engine, image, labels }, { user, supplementalGroups: [] })
      : /^\d+(?::\d+)?$/.exec(user)?.[0].split(':').map(Number);
    if (ids !== undefined && (ids[0] !== 0 || lacksOverride === true)) writers.push({ ids, subPath });
  }
  return writers;
}

async function seedVolume(
  request: SeedRequest,
  source: string,
  { fromPod, image, path }: VolumeSeed,
  claimName: string | undefined,
): Promise<void> {
  const { engine, labels, owner } = request;
  // A pod may count as finished before its containers are removed, which is when it hands its data over.
  if (
    fromPod !== undefined &&
    (await engine.list(labels)).some((record) => belongsTo(record.labels, owner.namespace, fromPod))
  )
    throw new PodStepError('ContainerCreating', `waiting for pod ${fromPod} to hand its data over`);
  let usedId: string | undefined;
  const imageFiles: Engine['imageFiles'] = async (...args) => {
    usedId = (await findImageFor(engine, image, owner))?.id;
    if (usedId !== undefined) {
      const writers = await writersOf(request, claimName);
      const files = await engine.imageFiles(...args);
      return files && withWritableEntries(files, writers);
    }
    // The pod had nothing to hand over.
    if (fromPod !== undefined) return undefined;
    throw new Error('this node does not have the image: deploy the stack again if no other node has a copy');
  };
  await fillFromImage({ ...request, engine: { imageFiles }, image }, { source, target: path });
  if (fromPod !== undefined && usedId !== undefined) await engine.removeImage(usedId);
}

function belongsTo(labels: Readonly<Record<string, string>>, namespace: string, pod: string): boolean {
  const identity = parseIdentity(labels);
  return identity?.namespace === namespace && identity.pod === pod;
}

/** Saves what `berth.dev/volume-handover` names of a stopped container. The container must not be removed unless this succeeds. */
export async function handOver(
  engine: Engine,
  pod: Pod,
  container: { readonly id: string; readonly name: string },
  owner: ImageOwner,
): Promise<void> {
  for (const { container: name, image, path } of volumeHandoversOf(pod)) {
    if (name !== container.name || !isNamespaceImage(owner.namespace, image)) continue;
    if ((await findImageFor(engine, image, owner)) !== undefined) continue;
    const files = await engine.containerFiles(container.id, path);
    if (files === undefined) continue;
    await engine.importImage(Readable.from(files), image, filesImage);
    await markOwner(engine, image, owner);
  }
}
