// Judges each place in which a stack keeps data or files: would another node have them after a failover?

import {
  failoverBlockedCondition,
  formatDuration,
  namedVolumes,
  type PersistentVolumeClaim,
  type PodSpec,
  pathLabel,
  standbyCondition,
  standbyGroupCondition,
  standbyRequestOf,
  standbyTimeMs,
} from '@berth/api';
import { hostMountsOf, isPinClaim } from '@berth/api/backup';
import {
  convertedFromAnnotation,
  expectedAgeSeconds,
  isLeftUnprotected,
  pendingConversion,
  projectPathsOf,
  protectionRecordOf,
  type StackProtection,
} from '@berth/api/stack';
import { stackLabel, templateOf } from '@berth/compose';
import { claimsIn, type LiveService } from '@berth/stack';
import { type StackContext, stackCommandLine } from './stack-context.ts';

export interface DataState {
  readonly name: string;
  /** A `fault` may end by itself, and an `obstacle` only with a deploy. `skipped` data is left out, or does not exist yet. */
  readonly kind: 'copied' | 'copying' | 'fault' | 'obstacle' | 'skipped';
  readonly text: string;
  readonly remedy?: string;
  readonly claim?: PersistentVolumeClaim;
}

export interface StackData {
  /** All claims of the namespace. */
  readonly claims: readonly PersistentVolumeClaim[];
  readonly services: readonly LiveService[];
  readonly protection: StackProtection;
  readonly nowMs: number;
}

type StackName = Pick<StackContext, 'namespace' | 'stack'>;
type Verdict = Omit<DataState, 'claim' | 'name'>;

const placementRemedy =
  'A copy needs a ready node in another zone, on which the services can run. If there is none, add one with "berth server add"';
const spaceRemedy = 'If space is short, free some on that node';

/** During and after a failed update, the revision that serves may mount other data than the spec. */
function podSpecsOf({ serving, workload }: LiveService): readonly PodSpec[] {
  return [templateOf(workload).spec ?? [], serving?.template.spec ?? []].flat();
}

export function dataStates(context: StackName, data: StackData): readonly DataState[] {
  const mounted = data.services.flatMap(podSpecsOf).flatMap(claimsIn);
  const volumes = namedVolumes(data.claims).filter(
    ({ claim, isDirectory, storedName }) =>
      !isDirectory &&
      !isPinClaim(claim) &&
      claim.metadata.annotations?.[convertedFromAnnotation] !== pendingConversion &&
      (mounted.includes(storedName) || claim.metadata.labels?.[stackLabel] === context.stack),
  );
  const paths = pathStates(context, data);
  return [
    ...volumes.map(({ claim, shownName }) => ({ name: shownName, claim, ...claimVerdict(context, claim, data) })),
    ...paths,
  ];
}

function claimVerdict(context: StackName, claim: PersistentVolumeClaim, data: StackData): Verdict {
  const [standby, group, blocked] = [standbyCondition, standbyGroupCondition, failoverBlockedCondition].map((type) =>
    claim.status?.conditions?.find((each) => each.type === type),
  );
  const request = standbyRequestOf(claim);
  if (isLeftUnprotected(claim) && request === undefined)
    return { kind: 'skipped', text: 'left out by its label berth.dev/protect' };
  if (claim.spec?.volumeName === undefined) return unboundVerdict(context, claim, data);
  if (request === undefined) {
    const remedy = 'Only volumes on the disks of the nodes get a standby copy. Protect other storage separately';
    return { kind: 'fault', text: 'no standby copy is planned for it', remedy };
  }
  if (standby === undefined || !hasSetting(claim, data.protection))
    return { kind: 'copying', text: 'no standby copy yet' };
  const { message = '', reason } = standby;
  const fault = (text: string, remedy: string): Verdict => ({ kind: 'fault', text, remedy });
  const { isFailing, nodeName } = protectionRecordOf(claim)?.standby ?? {};
  if (reason === 'Unavailable') return fault(`no standby copy: ${message}`, placementRemedy);
  const pause = `If the pause is too short, run "${stackCommandLine('protect', context)} --pause 30s"`;
  if (reason === 'FilesChanged') return fault(`not consistent: ${message}`, `${spaceRemedy}. ${pause}`);
  if (isFailing) return fault(message, `Remove that cause. ${spaceRemedy}. ${pause}`);
  const ageMs = Math.max(0, data.nowMs - (standbyTimeMs(claim) ?? 0));
  const expectedMs = 1_000 * expectedAgeSeconds(claim, request.intervalSeconds);
  if (reason !== 'Consistent' || ageMs > 2 * expectedMs) return { kind: 'copying', text: message };
  const copy = `standby copy on ${nodeName ?? 'another node'}, ${formatDuration(ageMs)} old`;
  if (blocked !== undefined)
    return fault(`${copy}, but no failover is possible: ${blocked.message}`, 'Let its services run on that node');
  if (group?.status === 'False')
    return fault(
      `${copy}, but ${group.message}`,
      'Protect all data that its services use, because that fails over as a whole',
    );
  return { kind: 'copied', text: copy };
}

/** A scheduled service gets its volume with its first run. Any other service is still waiting for a node. */
function unboundVerdict(context: StackName, { metadata }: PersistentVolumeClaim, { services }: StackData): Verdict {
  const isAwaited = services.some(({ allPods }) =>
    allPods.some(({ spec }) => claimsIn(spec).includes(metadata.name ?? '')),
  );
  if (!isAwaited) return { kind: 'skipped', text: 'no data yet; it gets a standby copy when a service first uses it' };
  const remedy = `Run "${stackCommandLine('ps', context)}" to see why its service does not start`;
  return { kind: 'fault', text: 'no standby copy: it has no node yet', remedy };
}

/** Whether the cluster has passed the present setting on to the claim. */
function hasSetting(claim: PersistentVolumeClaim, { interval, pause }: StackProtection): boolean {
  const added = protectionRecordOf(claim)?.added;
  const fits = (key: string, wanted: string | undefined): boolean =>
    [undefined, wanted ?? added?.[key]].includes(added?.[key]);
  if (added === undefined) return isLeftUnprotected(claim);
  return fits('berth.dev/standby-interval', interval) && fits('berth.dev/standby-pause', pause);
}

/** Host paths and NFS mounts. A global service has its own files on each node, and does not fail over. */
function pathStates(context: StackName, { claims, services }: StackData): readonly DataState[] {
  const recorded = new Map(
    [...claims, ...services.map(({ workload }) => workload)]
      .flatMap(({ metadata }) => Object.entries(projectPathsOf(metadata) ?? {}))
      .map(([key, attached]) => [attached.path, { ...attached, key }]),
  );
  const moving = services.filter(({ workload }) => workload.kind !== 'DaemonSet');
  const mounts = moving.flatMap((service) =>
    podSpecsOf(service)
      .flatMap(hostMountsOf)
      .map((mount) => ({ ...mount, node: service.allPods.find(({ spec }) => spec.nodeName)?.spec.nodeName })),
  );
  const deploy = `"${stackCommandLine('deploy', context)}"`;
  const paths = [...Map.groupBy(mounts, ({ path }) => path)].map(([path, own]): DataState => {
    const { key, kind } = recorded.get(path) ?? {};
    const node = own.find((each) => each.node)?.node ?? 'its node';
    const isWritten = own.some((each) => each.isWritten);
    const isRelative = key !== undefined && !key.startsWith('~');
    const remedy = !isRelative
      ? 'Mount a named volume instead and fill it with "berth volume import --from", or use a relative path with `:ro` for files that are only read'
      : !isWritten
        ? `Run ${deploy} from a checkout with these files, which then travel with the stack`
        : kind === 'file'
          ? 'Add `:ro` if no service writes to the file, or else mount its directory, and deploy'
          : `Run ${deploy} on ${node}, as a user who can read all of the data, and with --no-rehearse if the stack rehearses its releases. It copies each such directory into a volume, with a short stop`;
    const text = isWritten
      ? `no standby copy: it is ${path} on ${node}`
      : `other nodes may lack it: it is ${path} on ${node}`;
    return { name: key === undefined ? path : pathLabel(key), kind: 'obstacle', text, remedy };
  });
  const exports = moving
    .flatMap(podSpecsOf)
    .flatMap(({ volumes = [] }) => volumes.flatMap(({ nfs }) => (nfs ? `${nfs.server}:${nfs.path}` : [])));
  const remedy = 'Protect the NFS server separately, or use a named volume without `driver_opts`';
  const text = 'no standby copy: it is on an NFS server';
  return [...paths, ...[...new Set(exports)].map((name): DataState => ({ name, kind: 'obstacle', text, remedy }))];
}
