import { engineSettingsOf, namespaceImage, podTemplateHash, type VolumeSeed } from '@berth/api';
import { anonymousVolumeAnnotation } from '@berth/api/stack';
import { baseName } from '../syntax/file-path.ts';
import { type DeployedWorkload, imageFactsAnnotation, isBound, mountedVolume } from './cluster-facts.ts';
import type { AnonymousMount } from './declared-mounts.ts';
import { objectName } from './object-parts.ts';
import type { ResolvedMount, StackStorage } from './stack-storage.ts';
import { claimOf } from './volume-sources.ts';
import { templateOf } from './workload-template.ts';
import { hasSeveralReplicas } from './workloads.ts';

/**
 * Compose passes an anonymous volume on to the next container of the service, so it becomes a claim. Replicas would each need their own, which a
 * Deployment cannot give them: they get an `emptyDir` and a warning.
 */
export function anonymousVolume({ at, owner, target }: AnonymousMount, storage: StackStorage): ResolvedMount {
  const { cluster, problems, stack } = storage.conversion;
  const ephemeral: ResolvedMount = { hint: 'anonymous', identity: owner + target, source: { emptyDir: {} } };
  const main = storage.mainOf(owner);
  const users = storage.workloadsWith(
    (mount) => mount.type === 'anonymous' && mount.owner === owner && mount.target === target,
  );
  if (main === undefined || (hasSeveralReplicas(main.fields) && users === 1)) return ephemeral;
  const claimName = `${objectName(`${owner}${target}`.slice(0, 48))}-${podTemplateHash([stack, owner, target])}`;
  const deployed = cluster?.workloads.get(objectName(main.name));
  const holder = isBound(cluster?.claims.get(claimName)) ? undefined : holderOf(deployed, objectName(owner), target);
  if (holder !== undefined && cluster?.outdatedNodes.has(holder.node) === true) {
    const why = `the agent of ${holder.node} is unreachable, so it cannot move the data into a claim`;
    problems.warnOfDanger(
      at,
      `unsaved-volume:${owner}:${target}`,
      `the data in ${target} is lost whenever a pod of ${owner} is replaced: ${why}. Deploy again when that node is reachable`,
    );
    return ephemeral;
  }
  const annotations = { [anonymousVolumeAnnotation]: `${owner}:${target}` };
  storage.claims.set(claimName, claimOf(claimName, storage.conversion, { annotations }));
  let seed = deployedSeed(claimName, storage);
  if (holder !== undefined) {
    const image = namespaceImage(storage.conversion.namespace, `volumes/${claimName}:${holder.name.slice(-128)}`);
    storage.handovers.set(image, { pod: holder.name, container: objectName(owner), path: target, image });
    storage.claimNodes.set(claimName, holder.node);
    seed = { image, path: `/${baseName(target)}`, fromPod: holder.name };
  }
  if (seed !== undefined && !isBound(cluster?.claims.get(claimName))) storage.stoppedFirst.add(main.name);
  return { hint: 'anonymous', source: { persistentVolumeClaim: { claimName } }, seed };
}

/**
 * The only pod of a workload, if it keeps data at this path outside any claim: in an `emptyDir`, or in a `VOLUME` that
 * earlier deploys did not detect.
 */
function holderOf(
  deployed: DeployedWorkload | undefined,
  container: string,
  path: string,
): DeployedWorkload['pods'][number] | undefined {
  if (deployed?.pods.length !== 1) return undefined;
  const { metadata, spec } = deployed.workload;
  if (templateOf({ spec }).spec?.containers.some(({ name }) => name === container) !== true) return undefined;
  const volume = mountedVolume(deployed, container, path);
  const holdsData =
    volume === undefined
      ? metadata.annotations?.[imageFactsAnnotation] === undefined
      : volume.emptyDir !== undefined && volume.emptyDir.medium !== 'Memory';
  return holdsData ? deployed.pods[0] : undefined;
}

/** The seed that deployed pods name for an existing claim. It stays in their template, because removing it would restart them. */
export function deployedSeed(claimName: string, { conversion: { cluster } }: StackStorage): VolumeSeed | undefined {
  if (cluster?.claims.has(claimName) !== true) return undefined;
  for (const { workload } of cluster.workloads.values()) {
    const { metadata = {}, spec } = templateOf(workload);
    const volume = spec?.volumes?.find(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === claimName);
    if (volume === undefined) continue;
    for (const { name } of spec?.containers ?? []) {
      const seed = engineSettingsOf({ metadata }, name).seeds?.[volume.name];
      if (seed !== undefined) return seed;
    }
  }
  return undefined;
}
