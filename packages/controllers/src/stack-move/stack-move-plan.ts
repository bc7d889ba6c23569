import {
  formatTime,
  namedVolumes,
  type Pod,
  resources,
  setAsideDirectory,
  standbyCondition,
  volumeAccess,
  volumeFaultOn,
  volumeHistoryOf,
} from '@berth/api';
import { hostDirectoriesOf, isHostDirectory, isPinClaim, lastBackupOf } from '@berth/api/backup';
import { stacksOfClaim } from '@berth/api/health';
import { isMoveFinished, type StackMove, type StackMoveStatus, type StackMoveVolume } from '@berth/api/stack';
import { findCondition } from '../conditions.ts';
import type { View } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import {
  type ClaimedVolume,
  claimedVolume,
  isReady,
  laterUsersOf,
  sourceObstacle,
  usersOf,
} from '../volume-copy/claimed-volume.ts';
import { failoverObstacle, placementObstacle } from '../volume-copy/copy-placement.ts';
import { missingCopy, predatesRestore, standbyGroupOf } from '../volume-copy/standby-group.ts';

const { nodes, persistentVolumeClaims, stackMoves } = resources;

/** The first status: what would happen to each volume, or why nothing can. */
export function plannedStatus(move: StackMove, view: View): StackMoveStatus {
  const { namespace = '' } = move.metadata;
  const volumes = view
    .of(persistentVolumeClaims)
    .list(namespace)
    .filter((claim) => stacksOfClaim(claim, podsOf([{ claim }], view)).includes(move.spec.stack))
    // The conversion of a directory leaves a claim that names the node of the old data for a rollback.
    .filter((claim) => !isPinClaim(claim) || podsOf([{ claim }], view).length > 0)
    .flatMap((claim) => (isDeleting(claim) ? [] : (claimedVolume(claim, view) ?? [])));
  if (volumes.length === 0) return refused(`the stack ${move.spec.stack} has no volume on a node`);
  return move.spec.mode === 'Move' ? plannedMove(move, volumes, view) : plannedFailover(move, volumes, view);
}

function refused(message: string): StackMoveStatus {
  return { phase: 'Refused', message };
}

function commandOf({ metadata: { namespace }, spec: { stack } }: StackMove, verb: string, flags = ''): string {
  return `"berth stack ${verb} ${stack}${flags}${namespace === stack ? '' : ` -n ${namespace}`}"`;
}

function plannedMove(move: StackMove, all: readonly ClaimedVolume[], view: View): StackMoveStatus {
  const { node: to = '', stack } = move.spec;
  const target = view.of(nodes).get(to);
  if (target === undefined) return refused(`there is no node ${to}`);
  const other = view
    .of(stackMoves)
    .list(move.metadata.namespace)
    .find((each) => each.spec.stack === stack && isUnderWay(each));
  if (other !== undefined)
    return refused(
      other.spec.mode === 'Move'
        ? `the stack is moving to node ${other.spec.node}: wait, or run ${commandOf(move, 'move', ' --cancel')}`
        : 'the stack is failing over: wait until that has ended',
    );
  const volumes = all.filter(({ location }) => location.nodeName !== to);
  const directories = [...new Set([...directoriesOf(volumes, view), ...pinnedDirectories(volumes, view)])];
  if (directories.length > 0)
    return refused(
      `a move does not copy directories of a node, and the stack uses ${directories.join(', ')}. Run ${commandOf(move, 'protect')}, which says how to turn a directory such as ./data into a volume`,
    );
  const obstacle =
    volumes.flatMap((each) => sourceObstacle(each, view) ?? [])[0] ??
    (volumes.length > 0 ? placementObstacle(target, volumes, view) : undefined);
  if (obstacle !== undefined) return refused(obstacle);
  return { phase: 'Planned', node: to, volumes: volumes.map((each) => ({ ...entryOf(each, view), to })) };
}

function isUnderWay(move: StackMove): boolean {
  const { phase } = move.status ?? {};
  return move.spec.confirmed === true && !isMoveFinished(move) && phase !== undefined && phase !== 'Starting';
}

function plannedFailover(move: StackMove, all: readonly ClaimedVolume[], view: View): StackMoveStatus {
  const { node: given, stack } = move.spec;
  // A stack keeps the volumes that its file has dropped. Without a copy, they must not make the failover incomplete.
  const lost = all
    .filter((each) => each.copies.standby !== undefined || podsOf([each], view).length > 0)
    .filter((each) => standbyGroupOf(each, view).volumes.some((member) => isLost(member, view)))
    .filter(({ location }) => location.nodeName === (given ?? location.nodeName));
  const [node, ...others] = new Set(lost.map(({ location }) => location.nodeName));
  if (others.length > 0)
    return refused(
      `several nodes with data of the stack are lost: pass --from with one of ${[node, ...others].join(', ')}`,
    );
  if (node === undefined) {
    const isElsewhere = given !== undefined && all.every(({ location }) => location.nodeName !== given);
    return refused(
      isElsewhere
        ? `the stack ${stack} has no data on node ${given}`
        : `no data of the stack ${stack} is lost${given === undefined ? '' : ` on node ${given}`}. To leave a node that works, run ${commandOf(move, 'move', ' --to NODE')}, which loses no write`,
    );
  }
  const volumes = lost.map((each) => ({ ...entryOf(each, view), ...copyOf(each, move, view) }));
  const addresses = addressesOf(node, view);
  const plan = { node, volumes, ...(addresses.length > 0 && { addresses }) };
  return volumes.some(({ obstacle }) => obstacle === undefined)
    ? { ...plan, phase: 'Planned' }
    : { ...plan, ...refused(`no volume of the stack ${stack} can fail over`) };
}

function isLost({ location: { directory, nodeName } }: ClaimedVolume, view: View): boolean {
  const node = view.of(nodes).get(nodeName);
  return node === undefined || !isReady(nodeName, view) || volumeFaultOn(node, directory) !== undefined;
}

type CopyFacts = Omit<StackMoveVolume, 'claim' | 'from' | 'name'>;

/** The standby copy that a failover would use now, or why there is none. */
export function copyOf(own: ClaimedVolume, move: StackMove, view: View): CopyFacts {
  const group = standbyGroupOf(own, view);
  const { complete, nodeName: to = '' } = own.copies.standby ?? {};
  const directories = directoriesOf(group.volumes, view);
  // The services would start with empty directories, which is a greater loss than the age of any copy.
  const missing =
    directories.length > 0
      ? `its service keeps data in ${directories.join(', ')} on the node, which has no standby copy`
      : missingCopy(group);
  if (missing !== undefined || complete === undefined) {
    const backup = lastBackupOf(own.claim)?.name;
    const obstacle = directories.length === 0 && complete === undefined ? undefined : missing;
    return {
      obstacle: obstacle ?? `it has no standby copy${earlierData(own, view)}`,
      needsRestore: true,
      ...(backup && { backup }),
    };
  }
  const access = volumeAccess(own.volume);
  if (access.state === 'outdated') return { obstacle: `it ${access.reason}` };
  if (!isReady(to, view)) return { obstacle: `node ${to}, which has its standby copy, is not ready: start that node` };
  const placement = failoverObstacle(to, group.volumes, view);
  if (placement !== undefined && move.spec.force !== true)
    return { obstacle: `its services could not start: ${placement}. Remove that obstacle, or pass --force` };
  const isInconsistent = findCondition(own.claim.status?.conditions, standbyCondition)?.reason === 'FilesChanged';
  const pinned = pinnedDirectories(group.volumes, view).join(', ');
  const warning = [
    ...(pinned === '' ? [] : [`its service reads ${pinned}, which is not copied and must exist on node ${to}`]),
    ...(isInconsistent ? ['files changed while it was copied, so a database may not start from it'] : []),
    ...(placement === undefined ? [] : [`its services wait while ${placement}`]),
  ].join('; ');
  const marks = { ...(predatesRestore(group) && { predatesRestore: true }), ...(warning && { warning }) };
  return { to, copyTime: formatTime(complete.asOfMs), ...marks };
}

/** After a second failure, the node that was lost first may have the only other data. */
function earlierData({ location, volume }: ClaimedVolume, view: View): string {
  const { directory, generation = 0, isFailedOver, nodeName = '' } = setAsideDirectory(volume) ?? {};
  if (!isFailedOver || nodeName === location.nodeName || view.of(nodes).get(nodeName) === undefined) return '';
  const { name, namespace } = volume.spec?.claimRef ?? {};
  const adopt = `"berth volume adopt ${directory} --node ${nodeName} --claim ${name} -n ${namespace} --replace"`;
  return `, but node ${nodeName} may still have its data from before the failover at ${formatTime(generation)}. When that node runs, ${adopt} returns to that data`;
}

/** A claim that only keeps a service on its node is shown as the directories for which it does so. */
function entryOf(own: ClaimedVolume, view: View): StackMoveVolume {
  const { claim, location } = own;
  const { name, namespace } = claim.metadata;
  const named = namedVolumes(view.of(persistentVolumeClaims).list(namespace));
  const found = named.find(({ storedName }) => storedName === name);
  const directories = pinnedDirectories([own], view).join(', ');
  const { generation } = volumeHistoryOf(own.volume);
  return { claim: name, name: directories || (found?.shownName ?? name), from: location.nodeName, generation };
}

function podsOf(volumes: readonly Pick<ClaimedVolume, 'claim'>[], view: View): readonly Pod[] {
  return volumes.length === 0 ? [] : [...usersOf(volumes, view), ...laterUsersOf(volumes, view)];
}

/** The directories of the node in which the services of these volumes keep data, as the Compose file names them. */
function directoriesOf(volumes: readonly ClaimedVolume[], view: View): readonly string[] {
  const written = podsOf(volumes, view).flatMap(({ spec }) => {
    const mounts = [...spec.containers, ...(spec.initContainers ?? [])].flatMap((each) => each.volumeMounts ?? []);
    return (spec.volumes ?? [])
      .filter(({ name }) => mounts.some((mount) => mount.name === name && mount.readOnly !== true))
      .map(({ hostPath }) => hostPath?.path)
      .filter(isHostDirectory);
  });
  return shownPaths([...volumes.flatMap(({ claim }) => hostDirectoriesOf(claim)), ...written], volumes, view);
}

/** The directories for which a deploy has tied services to their node, also if they only read them. */
function pinnedDirectories(volumes: readonly ClaimedVolume[], view: View): readonly string[] {
  const pins = volumes.filter(({ claim }) => isPinClaim(claim));
  const paths = podsOf(pins, view).flatMap(({ spec }) => (spec.volumes ?? []).map(({ hostPath }) => hostPath?.path));
  return shownPaths(paths.filter(isHostDirectory), volumes, view);
}

function shownPaths(paths: readonly string[], [first]: readonly ClaimedVolume[], view: View): readonly string[] {
  const claims = view.of(persistentVolumeClaims).list(first?.claim.metadata.namespace ?? '');
  return namedVolumes(claims, () => paths).flatMap(({ isDirectory, shownName }) => (isDirectory ? shownName : []));
}

function addressesOf(nodeName: string, view: View): readonly string[] {
  const all = view.of(nodes).get(nodeName)?.status?.addresses ?? [];
  const ofType = (wanted: string) => all.flatMap(({ address, type }) => (type === wanted ? address : []));
  return ofType('ExternalIP').length > 0 ? ofType('ExternalIP') : ofType('InternalIP');
}
