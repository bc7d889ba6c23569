import {
  formatTime,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimStatus,
  pendingNodeSize,
  resources,
  type Stored,
} from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { LocalVolumeReportsOptions } from './local-volume-reports.ts';
import type { Reporter } from './pod-status-writer.ts';
import { writeReport } from './report-write.ts';

const { persistentVolumeClaims, persistentVolumes, pods } = resources;

const errorCondition = 'NodeResizeError';
const resizeConditions = ['Resizing', 'FileSystemResizePending', 'ControllerResizeError', errorCondition];
/** A driver's error message is truncated to this length. */
const errorCharactersMax = 1024;

/**
 * Writes the result of a node expansion to the claim's status, as resizers expect. Only nodes whose pods use the claim
 * may report.
 */
export async function writeExpansion(
  options: LocalVolumeReportsOptions,
  reporter: Reporter,
  report: agentV1.ExpansionReport,
): Promise<void> {
  const { cache, registry, world } = options;
  const { name, namespace } = report;
  const key = `${namespace}/${name}`;
  if (
    !cache
      .of(pods)
      .by('claim', key)
      .some(({ spec }) => spec.nodeName === reporter.nodeName)
  )
    return;
  const change = (claim: Stored<PersistentVolumeClaim>): unknown => {
    const { metadata, spec, status = {} } = claim;
    const volume = cache.of(persistentVolumes).get(spec?.volumeName ?? '');
    if (metadata.uid !== report.uid || volume === undefined || pendingNodeSize(claim, volume) !== report.size)
      return undefined;
    const next = report.error === '' ? expanded(status, report.size) : failed(status, report, world.clock.wallMs());
    return next === undefined ? undefined : { ...claim, status: next };
  };
  await writeReport(options, reporter, `claim ${key}`, () =>
    registry.modify(persistentVolumeClaims, { namespace, name }, 'status', change, reporter.context),
  );
}

function expanded(status: PersistentVolumeClaimStatus, size: string): PersistentVolumeClaimStatus {
  const { allocatedResourceStatuses = {}, conditions = [], ...rest } = status;
  const { storage: _, ...statuses } = allocatedResourceStatuses;
  const others = conditions.filter(({ type }) => !resizeConditions.includes(type));
  return {
    ...rest,
    capacity: { ...rest.capacity, storage: size },
    ...(others.length === 0 ? {} : { conditions: others }),
    ...(Object.keys(statuses).length === 0 ? {} : { allocatedResourceStatuses: statuses }),
  };
}

/**
 * Returns undefined if only the error text changed, because every change to the claim makes its node retry immediately.
 */
function failed(
  status: PersistentVolumeClaimStatus,
  { error, infeasible }: agentV1.ExpansionReport,
  wallMs: number,
): PersistentVolumeClaimStatus | undefined {
  const { allocatedResourceStatuses: statuses, conditions = [] } = status;
  const storage = infeasible ? 'NodeResizeInfeasible' : 'NodeResizeInProgress';
  const others = conditions.filter(({ type }) => type !== errorCondition);
  if (others.length < conditions.length && statuses?.['storage'] === storage) return undefined;
  const message = error.slice(0, errorCharactersMax);
  return {
    ...status,
    conditions: [...others, { type: errorCondition, status: 'True', lastTransitionTime: formatTime(wallMs), message }],
    allocatedResourceStatuses: { ...statuses, storage },
  };
}
