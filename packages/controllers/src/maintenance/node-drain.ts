import { formatTime, resources } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { awaitedCopy } from '@berth/api/images';
import { publicDnsTtlSeconds } from '@berth/api/ingress';
import { currentMaintenanceStatus, type DrainItem, drainingSince } from '@berth/api/maintenance';
import { snapshotResources, snapshotsOn } from '@berth/api/volume-copy';
import type { Now, Plan, View, Write, WriteRejection } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { controllerOf } from '../ownership.ts';
import { isWithdrawn } from '../public-zone.ts';
import { claimedVolume, isReady, writersOf } from '../volume-copy/claimed-volume.ts';
import { standbyGroupOf } from '../volume-copy/standby-group.ts';
import { lacksLastWrites, refreshObstacle } from '../volume-copy/standby-refresh.ts';
import { evictions, isItemOf } from './drain-evictions.ts';
import { moves } from './drain-moves.ts';
import { isAdmitted, type Maintenance, type Progress, progressWrites } from './maintenance-state.ts';
import { isCordonRecorded } from './node-cordon.ts';

/** Claims and volumes are polled, and rejected evictions become due again. */
const recheckMs = 1_000;
/** Includes the time in which the name servers learn of the drain. */
const dnsExpiryMs = (publicDnsTtlSeconds + 5) * 1_000;
/** A longer message of a webhook is cut, so that the status stays small. */
const messageLengthMax = 500;
/** Further snapshots are only counted. */
const snapshotsMax = 100;

/** Carries out the action of an admitted maintenance, and reports its progress. */
export function drainPlan(maintenance: Maintenance, view: View, now: Now): Plan {
  const { action, nodeName } = maintenance.spec;
  const node = view.of(resources.nodes).get(nodeName);
  const { phase } = currentMaintenanceStatus(maintenance);
  // A pod that an administrator starts on a drained node, for example to debug it, stays.
  if (!isAdmitted(maintenance) || phase === 'Drained' || phase === 'Failed') return { writes: [] };
  const report = (progress: Progress): Plan => ({ writes: progressWrites(maintenance, progress, now) });
  if (action === 'Reserve') return report({ phase: 'Reserved' });
  if (node?.spec.unschedulable !== true || !isCordonRecorded(maintenance, node)) return { writes: [] };
  if (action === 'Cordon') return report({ phase: 'Cordoned' });
  const moved = moves(maintenance, view, now);
  const { claims } = moved;
  if (moved.kind === 'failed') return report({ phase: 'Failed', message: moved.message, claims });
  // Pods run while their volumes are copied. But a move waits for pods that would not be recreated.
  const evicted = evictions(maintenance, (pod) => moved.kind === 'done' || controllerOf(pod) === undefined, view, now);
  const { pods } = evicted;
  const [image] = view
    .of(resources.loadedImages)
    .list()
    .flatMap((each) => awaitedCopy(each, view.of(resources.nodes).list(), nodeName) ?? []);
  const isEmpty = moved.kind === 'done' && pods.length === 0;
  const copy = image ?? (isEmpty ? awaitedStandby(maintenance, view) : undefined);
  if (isEmpty && copy === undefined) {
    // The clock of an earlier leader may have been ahead.
    const isCached =
      Math.abs(now.wallMs - (parseTime(drainingSince(node) ?? '') ?? Number.NEGATIVE_INFINITY)) < dnsExpiryMs &&
      isWithdrawn(view, nodeName);
    if (!isCached) return report({ phase: 'Drained', claims, ...stayingSnapshots(nodeName, view) });
    const message = "waiting for the node's addresses to expire in DNS caches";
    return { ...report({ phase: 'Draining', message, claims }), requeueAfterMs: recheckMs };
  }
  const { message, writes } = moved.kind === 'moving' ? moved : { message: summaryOf(pods, copy), writes: [] };
  // A move is requested before the status says so. Otherwise an interruption would look like its cancellation.
  const status = progressWrites(maintenance, { phase: 'Draining', message, pods, claims }, now);
  return { writes: [...writes, ...status, ...evicted.writes], requeueAfterMs: recheckMs };
}

/**
 * The standby copy for which a drain waits. A drained node is about to be switched off, and a failover to an older copy
 * would then lose writes without any failure. A copy that fails holds the drain only if a failover will follow.
 */
function awaitedStandby({ spec: { drain, nodeName } }: Maintenance, view: View): string | undefined {
  if (!isReady(nodeName, view) || view.hasModelledNodes) return undefined;
  for (const claim of view.of(resources.persistentVolumeClaims).list()) {
    const own = claimedVolume(claim, view);
    if (own?.location.nodeName !== nodeName || own.copies.standby === undefined) continue;
    const group = standbyGroupOf(own, view);
    const [writer] = writersOf(group.volumes, view);
    if (writer === undefined && !lacksLastWrites(group, view)) continue;
    // The members of a group share their last error.
    const titles = group.members.map((member) => `claim ${objectKey(member.claim)}`).join(' with ');
    const wait = `${titles}: waiting for its standby copy to get the last writes`;
    const problem = writer
      ? `pod ${writer.metadata.name} stays on the node and can still write, so stop it`
      : (refreshObstacle(group.members, view) ?? own.copies.standby.lastError);
    if (problem === undefined) return wait;
    const blocked = `${wait}: ${problem}. To continue without them`;
    if (drain?.forRemoval === true) return `${blocked}, remove the node without --drain`;
    if (own.copies.standby.fence !== undefined) return `${blocked}, remove berth.dev/failover-after`;
  }
  return undefined;
}

function stayingSnapshots(nodeName: string, view: View): Pick<Progress, 'message' | 'snapshots'> {
  const all = snapshotsOn(view.of(snapshotResources.contents).list(), nodeName);
  if (all.length === 0) return {};
  const subject = all.length === 1 ? '1 snapshot stays' : `${all.length} snapshots stay`;
  const message = `${subject} on node ${nodeName}, and will be lost if the node is removed`;
  return { message, snapshots: all.slice(0, snapshotsMax) };
}

/** A rejected eviction is repeated later. A rejected cordon or request for a move fails the maintenance. */
export function rejectionWrites(maintenance: Maintenance, rejection: WriteRejection, now: Now): readonly Write[] {
  const { reason, write } = rejection;
  const message = rejection.message.slice(0, messageLengthMax);
  if (write.kind === 'update') return progressWrites(maintenance, { phase: 'Failed', message }, now);
  const { claims = [], phase, pods: before = [] } = currentMaintenanceStatus(maintenance);
  if (write.kind !== 'evict' || phase !== 'Draining') return [];
  const state = reason === 'TooManyRequests' ? 'Blocked' : 'Denied';
  const rejectedAt = formatTime(now.wallMs);
  const pods = before.map((item) => (isItemOf(item, write.object) ? { ...item, state, message, rejectedAt } : item));
  return progressWrites(maintenance, { phase, message: summaryOf(pods), pods, claims }, now);
}

function summaryOf(pods: readonly DrainItem[], copy?: string): string {
  const blocked = pods.find(({ message }) => message !== undefined);
  if (blocked !== undefined) return `${blocked.namespace}/${blocked.name}: ${blocked.message}`;
  return copy ?? `${pods.length} ${pods.length === 1 ? 'pod is' : 'pods are'} still terminating`;
}
