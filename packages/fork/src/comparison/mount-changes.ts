import { posix } from 'node:path';
import { type Container, deepEqual, podClaims, resources } from '@berth/api';
import { containersOf } from '../model/pod-config.ts';
import { hasRun, type Workload } from './cluster-state.ts';
import type { Comparison } from './comparison.ts';

interface Mount {
  readonly container: Container;
  readonly volume: string;
  /** Undefined for other volumes, including ephemeral claims. */
  readonly claim: string | undefined;
  readonly path: string;
  /** Where the volume's root would be: `/data` for the subPath `a` at `/data/a`. */
  readonly root: string;
  readonly subPath: string;
  readonly isReadOnly: boolean;
}

interface WorkloadChange {
  readonly earlier: Workload;
  readonly workload: Workload;
  /** After the change. */
  readonly mounts: readonly Mount[];
}

const claims = resources.persistentVolumeClaims;

function mountsOf({ template }: Workload): readonly Mount[] {
  const lasting = new Map(podClaims(template).flatMap((each) => (each.isEphemeral ? [] : [[each.volume, each]])));
  return template.spec.containers.flatMap((container) =>
    (container.volumeMounts ?? []).map((mount) => {
      const [claim, path] = [lasting.get(mount.name), posix.resolve('/', mount.mountPath)];
      const subPath = posix.resolve('/', mount.subPath || mount.subPathExpr || '').replace(/^\/$/, '');
      const root = path.endsWith(subPath) ? path.slice(0, path.length - subPath.length) : `${path}:${subPath}`;
      const isReadOnly = claim?.readOnly === true || mount.readOnly === true;
      return { container, volume: mount.name, claim: claim?.name, path, root, subPath, isReadOnly };
    }),
  );
}

/** The data stays in its claim, but the application finds an empty directory or other data. */
export function compareMounts(comparison: Comparison, workload: Workload): void {
  const earlier = comparison.before.workloads.get(workload.id);
  if (earlier === undefined || !hasRun(earlier) || workload.isIdle) return;
  if (deepEqual(earlier.template.spec, workload.template.spec)) return;
  const mounts = mountsOf(workload);
  for (const old of mountsOf(earlier)) {
    const { claim, isReadOnly, path, subPath } = old;
    const kept = mounts.filter((each) => each.claim === claim && each.path === path && each.subPath === subPath);
    if (claim === undefined || kept.some((each) => isReadOnly || !each.isReadOnly)) continue;
    const evidence = kept.length === 0 ? evidenceOfLoss(comparison, { earlier, workload, mounts }, old) : undefined;
    const loss = kept.length === 0 ? 'no longer finds' : 'can no longer write';
    comparison.add('dataKept', {
      id: `mount:${workload.id}:${claim}`,
      subject: workload.id,
      message: `${workload.id} ${loss} the data of the claim ${claim} at ${path}${evidence ? `: ${evidence}` : ''}`,
      severity: evidence === undefined ? 'warning' : 'failure',
    });
  }
}

/** Why the application will miss its data. Undefined if the change may bring the data along, or point to its new place. */
function evidenceOfLoss(comparison: Comparison, change: WorkloadChange, old: Mount): string | undefined {
  const { earlier, mounts, workload } = change;
  const { containers, initContainers = [] } = workload.template.spec;
  const container =
    containers.find(({ name }) => name === old.container.name) ??
    containers.find(({ image }) => image === old.container.image);
  const volume = podClaims(workload.template).find(({ name }) => name === old.claim)?.volume;
  const mayMoveData = initContainers.some(
    (each) =>
      each.volumeMounts?.some(({ name }) => name === volume) &&
      !containersOf(earlier.template).some(({ name }) => name === each.name),
  );
  if (container === undefined || mayMoveData) return undefined;
  const own = mounts.filter((each) => each.container === container);
  const moved = own.filter(({ claim }) => claim === old.claim);
  const replacement = own.find(({ claim, path }) => path === old.path && claim !== old.claim);
  if (replacement !== undefined && moved.length === 0) return emptinessOf(comparison, workload, replacement);
  if (container.image !== old.container.image || moved.some(({ root }) => root === old.root)) return undefined;
  const paths = [old, ...moved].map(({ path }) => path);
  const mentions = ({ config }: Workload, { name, workingDir }: Container) =>
    [workingDir ?? '', ...config.settings.filter((each) => each.container === name).map(({ text }) => text)].filter(
      (text) => paths.some((path) => text.includes(path)),
    );
  if (!deepEqual(mentions(earlier, old.container), mentions(workload, container))) return undefined;
  const [now] = moved;
  const place = now && `${now.subPath ? `its directory ${now.subPath.slice(1)}` : 'it'} at ${now.path}`;
  return `container ${container.name} ${place ? `mounts ${place}` : 'does not mount it'}, but keeps its image, and no setting names another path`;
}

/** Undefined if the volume may have data, as a restored or cloned claim has. */
function emptinessOf({ after, before }: Comparison, workload: Workload, { claim, volume }: Mount): string | undefined {
  if (claim === undefined) {
    const { emptyDir } = workload.template.spec.volumes?.find(({ name }) => name === volume) ?? {};
    return emptyDir === undefined ? undefined : 'an emptyDir takes its place';
  }
  const key = `${workload.namespace}/${claim}`;
  const { dataSource, dataSourceRef, volumeName = '' } = after.of(claims).get(key)?.spec ?? {};
  const wasBound = Boolean(before.of(claims).get(key)?.spec?.volumeName);
  const { persistentVolumes } = resources;
  // A volume that no provisioner has made during the plan can have data.
  const bound = after.of(persistentVolumes).get(volumeName);
  const isProvisioned =
    bound?.metadata.annotations?.['pv.kubernetes.io/provisioned-by'] !== undefined &&
    before.of(persistentVolumes).get(volumeName) === undefined;
  const mayHaveData = wasBound || (dataSource ?? dataSourceRef) !== undefined || (volumeName !== '' && !isProvisioned);
  return mayHaveData ? undefined : `the empty claim ${claim} takes its place`;
}
