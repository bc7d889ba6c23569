import { engineSettingsOf, type Secret } from '@berth/api';
import { savedFileName } from '@berth/api/backup';
import type { DataRequest } from '@berth/api/databases';
import { fileDeliveryOf } from '@berth/api/stack';
import { templateOf } from '@berth/compose';
import { contentKey, contentsOf } from '../cluster/content-versions.ts';
import type { CopySession } from './copy-session.ts';

/** The project files that the new release replaces in writable mounts. They are code, and the review has judged them. */
export function deliveredFiles({
  contents,
  planned,
  servicesOf,
  serving,
}: Pick<CopySession, 'contents' | 'planned' | 'servicesOf' | 'serving'>): NonNullable<DataRequest['delivered']> {
  const earlier = (serving?.workloads ?? []).flatMap(({ workload }) => contentsOf(templateOf(workload).spec));
  return servicesOf(planned).flatMap(({ workload }) => {
    const { metadata = {}, spec: { containers = [], volumes = [] } = {} } = templateOf(workload);
    const volumeOf = (name: string | undefined) => volumes.find((each) => each.name === name);
    return containers.flatMap(({ name: container, volumeMounts = [] }) =>
      Object.entries(engineSettingsOf({ metadata }, container).files ?? {}).flatMap(([target, { list }]) => {
        const { name, subPath } = volumeMounts.find(({ mountPath }) => mountPath === target) ?? {};
        const claim = volumeOf(name)?.persistentVolumeClaim?.claimName;
        const key = `Secret/${volumeOf(list)?.secret?.secretName}`;
        if (claim === undefined || earlier.includes(key)) return [];
        const { replaces = {} } =
          fileDeliveryOf(contents.find((each): each is Secret => contentKey(each) === key)) ?? {};
        return Object.keys(replaces).map((file) => ({
          claim,
          path: [subPath, file].filter(Boolean).join('/') || savedFileName,
        }));
      }),
    );
  });
}
