import { engineSettingsOf, type PodSpec, type VolumeSource } from '@berth/api';
import { resolvePath } from '../syntax/file-path.ts';
import { nodePaths } from './node-groups.ts';
import { templateOf } from './workload-template.ts';
import type { Workload } from './workloads.ts';

/** A volume of a container. */
export interface Mount {
  readonly container: string;
  readonly path: string;
  readonly source: VolumeSource;
  readonly subPath: string | undefined;
  /** The node fills it with data from elsewhere. */
  readonly isSeeded: boolean;
  /** It is a path of the node that the workload writes to. */
  readonly isWrittenPath: boolean;
}

export function mountsIn(workload: Workload): readonly Mount[] {
  const { metadata = {}, spec } = templateOf(workload);
  const written = nodePaths(workload).flatMap(({ isWritten, path }) => (isWritten ? [path] : []));
  return (spec?.containers ?? []).flatMap(({ name: container, volumeMounts = [] }) =>
    volumeMounts.map(({ mountPath, name, subPath }) => {
      const source: VolumeSource = spec?.volumes?.find((volume) => volume.name === name) ?? {};
      return {
        container,
        path: resolvePath('/', mountPath),
        source,
        subPath,
        isSeeded: engineSettingsOf({ metadata }, container).seeds?.[name] !== undefined,
        isWrittenPath: written.includes(source.hostPath?.path ?? ''),
      };
    }),
  );
}

/** Sockets and the system's own files, which services often mount without `:ro`. They hold no data of a service. */
const sharedHostPath = /\.sock(?:et)?$|^\/(?:proc|sys|(?:var\/)?run(?!\/media)|etc\/(?:localtime|timezone))(?:\/|$)/;

/** The mounts through which a pod can write to a claim or to a path of its node, which `data` names. */
export function writtenMounts(
  spec: PodSpec | undefined,
): readonly (Pick<Mount, 'path' | 'subPath'> & { readonly data: string })[] {
  const { containers = [], volumes = [] } = spec ?? {};
  return containers
    .flatMap(({ volumeMounts = [] }) => volumeMounts)
    .flatMap(({ mountPath: path, name, readOnly, subPath }) => {
      const { hostPath, persistentVolumeClaim } = volumes.find((each) => each.name === name) ?? {};
      const data = persistentVolumeClaim?.claimName ?? hostPath?.path;
      return readOnly || data === undefined || sharedHostPath.test(hostPath?.path ?? '') ? [] : { data, path, subPath };
    });
}
