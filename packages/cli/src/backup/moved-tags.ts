import {
  type CronJob,
  hasDigest,
  type Pod,
  type PodTemplateSpec,
  parseImage,
  runningDigests,
  withDigest,
  withPinnedImages,
} from '@berth/api';
import {
  type BackupContents,
  type ComparedObject,
  isRestoreFinished,
  kindOf,
  managingOwner,
  type Restore,
  specOf,
  withSpec,
} from '@berth/api/backup';
import { revisionTemplate, type WorkloadRevision } from '@berth/api/rollout';
import { restoresPath, stableRevisionIn } from '@berth/client';
import { listKind } from '@berth/stack';
import type { ApiClient } from '../client/api-client.ts';
import { ifStatus, itemsOf } from '../volume/volume-access.ts';

/** The images of the backup's pods as `TAG@DIGEST`, where the tag is known to name another image by now. */
export async function movedTags(
  client: ApiClient,
  namespace: string,
  { objects }: BackupContents,
): Promise<readonly string[]> {
  const savedPods = objects.filter((each): each is Pod => each.apiVersion === 'v1' && each.kind === 'Pod');
  const saved = new Map(savedPods.flatMap((pod) => [...runningDigests(pod)]));
  if (saved.size === 0) return [];
  const pods = await listKind<Pod>(client, 'Pod', namespace);
  const restores = await itemsOf<Restore>(client, restoresPath(namespace)).catch(ifStatus(403)).catch(ifStatus(404));
  // An earlier restore has stopped or replaced the pods that showed the move.
  const pinned = [
    ...(restores ?? []).flatMap((each) => (isRestoreFinished(each) ? [] : (each.spec.objects?.images ?? []))),
    ...pods.flatMap(({ spec }) => [...(spec.initContainers ?? []), ...spec.containers].map(({ image = '' }) => image)),
  ];
  const running = pods.map(runningDigests);
  return [...saved]
    .filter(
      ([tag, digest]) =>
        pinned.some((each) => hasDigest(each) && withDigest(each, undefined) === tag) ||
        running.some((each) => (each.get(tag) ?? digest) !== digest),
    )
    .map((entry) => withDigest(...entry));
}

/** The backup with these images in its workloads. Their revisions are left out, because they would follow the tags. */
export function withImages(contents: BackupContents, images: readonly string[]): BackupContents {
  if (images.length === 0) return contents;
  const digests = new Map(images.map((image) => [withDigest(image, undefined), parseImage(image).digest ?? '']));
  const all = contents.objects as readonly unknown[] as readonly ComparedObject[];
  const changed = new Map(all.map((each) => [each.metadata['uid'], pinnedWorkload(each, all, digests)]));
  const objects = all
    .filter(
      (each) => !(/^(?:ReplicaSet|ControllerRevision)$/.test(kindOf(each)) && changed.get(managingOwner(each)?.uid)),
    )
    .map((each) => changed.get(each.metadata['uid']) ?? each);
  return { ...contents, objects: objects as readonly unknown[] as BackupContents['objects'] };
}

/** Undefined if the object stays as it is. */
function pinnedWorkload(
  object: ComparedObject,
  all: readonly ComparedObject[],
  digests: ReadonlyMap<string, string>,
): ComparedObject | undefined {
  if (!['CronJob', 'DaemonSet', 'Deployment', 'StatefulSet'].includes(kindOf(object))) return undefined;
  const { jobTemplate, template: own } = specOf(object) as Partial<CronJob['spec'] & { template: PodTemplateSpec }>;
  const stable = stableRevisionIn(all, object) as WorkloadRevision | undefined;
  const served = stable ? revisionTemplate(stable) : (jobTemplate?.spec?.template ?? own);
  const template = { ...served, spec: served?.spec && withPinnedImages(served.spec, digests) };
  if (template.spec === served?.spec) return undefined;
  return withSpec(
    object,
    jobTemplate ? { jobTemplate: { ...jobTemplate, spec: { ...jobTemplate.spec, template } } } : { template },
  );
}
