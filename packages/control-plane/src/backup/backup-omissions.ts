import {
  type ApiObject,
  type HostRestore,
  isWithin,
  localVolumeDriver,
  localVolumeLocation,
  resources,
} from '@berth/api';
import {
  type BackupOmission,
  type BackupVolume,
  type HostPathRules,
  isOmission,
  omissionText,
  targetLocation,
  type WorkloadMount,
  workloadMounts,
} from '@berth/api/backup';
import type { ObjectCache } from '@berth/registry';
import type { Manifest } from './backup-catalog.ts';

type Objects = Pick<ObjectCache, 'of'>;

const omissionsShownMax = 5;
const { cronJobs, daemonSets, deployments, jobs, persistentVolumeClaims, pods, statefulSets } = resources;
const mountKinds = [persistentVolumeClaims, deployments, statefulSets, daemonSets, cronJobs, jobs, pods] as const;

/** The writable mounts of a namespace now. A claim without a volume has no data yet. */
export function presentMounts(cache: Objects, namespace: string): readonly WorkloadMount[] {
  const objects = mountKinds.flatMap(({ kind, resource }) =>
    cache
      .of(resource)
      .list(namespace)
      .map((object): ApiObject => ({ ...object, kind })),
  );
  return workloadMounts(objects, {
    isLocal({ spec }) {
      const volume = cache.of(resources.persistentVolumes).get(spec?.volumeName ?? '');
      return volume === undefined || localVolumeLocation(volume) !== undefined;
    },
  });
}

/** An excluded path is still captured if another mount needs some of it. */
export function hostPathRules(cache: Objects, namespace: string): HostPathRules {
  const mounts = presentMounts(cache, namespace).filter(({ source }) => source.startsWith('/'));
  const written = [...new Set(mounts.map(({ source }) => source))];
  const isNeeded = (path: string): boolean =>
    mounts.some(({ reason, source }) => reason !== 'Excluded' && isWithin(path, source));
  const urls = cache
    .of(resources.backupTargets)
    .list()
    .map(({ spec }) => spec.url.replace(/(?<=.)\/+$/, ''));
  const targets = urls.filter((url) => targetLocation(url)?.kind === 'directory');
  return { written, excluded: written.filter((path) => !isNeeded(path)), targets };
}

/** What a backup lacks besides its failed claims: the mounts that it was not to save, and the paths that nodes could not. */
export function omissionsOf(
  mounts: readonly WorkloadMount[],
  volumes: readonly Pick<BackupVolume, 'namespace' | 'omittedPaths'>[],
): readonly BackupOmission[] {
  const omission = (mount: WorkloadMount, why?: string): BackupOmission => {
    const { namespace, source, stack } = mount;
    return { namespace, source, ...(stack && { stack }), message: omissionText(mount, why) };
  };
  const ofNodes = volumes.flatMap(({ namespace, omittedPaths = [] }) =>
    omittedPaths.flatMap(({ path, reason }): readonly BackupOmission[] => {
      const users = mounts.filter((each) => each.namespace === namespace && each.reason === undefined);
      const inside = users.filter(({ source }) => isWithin(path, source));
      if (inside.length > 0) return inside.map((mount) => omission(mount, reason));
      const outer = users.filter(({ source }) => isWithin(source, path));
      if (outer.length === 0) return [{ namespace, source: path, message: `${path} is not backed up: ${reason}` }];
      return outer.map((mount) => ({ ...omission(mount, `it lacks ${path}, because ${reason}`), source: path }));
    }),
  );
  const all = [...mounts.filter(isOmission).map((mount) => omission(mount)), ...ofNodes];
  return [...new Map(all.map((each) => [each.message, each])).values()];
}

/** The omissions of one namespace in a stored backup. Before 0.7.0 they were not recorded, but its objects show them. */
export function storedOmissions(
  { omissions }: Manifest,
  namespace: string,
  objects: readonly ApiObject[],
): readonly BackupOmission[] {
  if (omissions !== undefined) return omissions.filter((each) => each.namespace === namespace);
  const isLocal = ({ metadata }: ApiObject): boolean =>
    (metadata.annotations?.['volume.kubernetes.io/storage-provisioner'] ?? localVolumeDriver) === localVolumeDriver;
  return omissionsOf(workloadMounts(objects, { isLocal }), []);
}

/** Continues the message of a stored backup. */
export function omissionsText({ omissions = [] }: Manifest): string {
  const more = omissions.length - omissionsShownMax;
  const shown = omissions.slice(0, omissionsShownMax).map(({ message }) => message);
  const rest = more > 0 ? [`${more} more mounts are not backed up, which "berth backup verify" lists`] : [];
  return [...shown, ...rest].map((text) => `; ${text}`).join('');
}

/** Completes a step of a restore that has host paths. */
export function withHostRules<Task extends object>(cache: Objects, namespace: string, task: Task): Task {
  const { host } = task as { readonly host?: HostRestore };
  return host === undefined ? task : { ...task, host: { ...host, rules: hostPathRules(cache, namespace) } };
}
