import { join } from 'node:path';
import { type Container, isRestoredDirectory, isSealed, type Pod } from '@berth/api';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import type { VolumeTools } from '../volume/bind-mount.ts';
import { volumePath } from '../volume/pod-files.ts';

/** A container with a larger host directory does not start. */
const searchedEntriesMax = 200_000;

/** Throws if a container of a sealed namespace could reach a process of the node through one of its host paths. */
export async function checkSealedMounts(
  { access, directories }: Pick<VolumeTools, 'access' | 'directories'>,
  config: Pick<ConfigView, 'get'>,
  pod: Pod,
  { volumeMounts = [] }: Container,
  entriesMax: number = searchedEntriesMax,
): Promise<void> {
  const { namespace = '' } = pod.metadata;
  if (!isSealed(config.get('Namespace', '', namespace))) return;
  for (const volume of pod.spec.volumes ?? []) {
    const path = volume.hostPath?.path;
    if (path === undefined || isRestoredDirectory(path, namespace)) continue;
    if (!volumeMounts.some(({ name }) => name === volume.name)) continue;
    const own = directories.own(volumePath(directories, pod, volume));
    const search = await access.run('findSocket', own, { entriesMax });
    if (search.kind === 'none') continue;
    const reason =
      search.kind === 'found'
        ? `${join(path, search.path)} is a socket or a named pipe, through which the container could reach a process outside it. Mount a directory without it`
        : `the host directory ${path} has more than ${entriesMax} entries, too many to search for sockets. Mount a smaller directory`;
    throw new PodStepError('CreateContainerConfigError', `the namespace ${namespace} is sealed, and ${reason}`);
  }
}
