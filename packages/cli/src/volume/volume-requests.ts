import {
  failoverBlockedCondition,
  failoverForceAnnotation,
  failoverFromAnnotation,
  formatTime,
  isFinalPhase,
  isStandbyOlderThanRestore,
  lossSinceText,
  moveFromAnnotation,
  moveToAnnotation,
  movingCondition,
  type PersistentVolumeClaim,
  type Pod,
  podClaims,
  standbyCondition,
  standbyGroupCondition,
  standbyTimeMs,
  switchedByAnnotation,
} from '@berth/api';
import { confirmed } from '../terminal/confirmation.ts';
import { type ClaimName, claimPath, itemsOf, type VolumeContext } from './volume-access.ts';
import { withClaim } from './volume-names.ts';

export interface MoveFlags {
  readonly namespace?: string;
  readonly to?: string;
  readonly cancel: boolean;
  readonly wait: boolean;
}

export interface FailoverFlags {
  readonly namespace?: string;
  readonly from: string;
  readonly force?: boolean;
  readonly yes?: boolean;
}

const pollIntervalMs = 400;
/** Without a terminal, progress within one step is printed at most this often. */
const progressLineMs = 10_000;
/** The volume has moved in any case; the command only stops waiting for its pods. */
const podStartMs = 120_000;

export async function moveVolume(context: VolumeContext, text: string, flags: MoveFlags): Promise<number> {
  if (flags.cancel === (flags.to !== undefined)) throw new Error('pass either --to NODE or --cancel');
  const { namespace = context.client.namespace } = flags;
  return await withClaim(context, { text, namespace }, (shown, name) => moveClaim(shown, { name, namespace }, flags));
}

async function moveClaim(context: VolumeContext, claim: ClaimName, flags: MoveFlags): Promise<number> {
  const { terminal } = context;
  const hadPods = flags.wait && !flags.cancel && (await podsOf(context, claim)).length > 0;
  await annotate(context, claim, { [moveToAnnotation]: flags.to ?? null, [moveFromAnnotation]: null });
  if (flags.cancel) terminal.line(`${titleOf(claim)}: no move is requested any more`);
  else if (!flags.wait)
    terminal.line(`${titleOf(claim)}: the move was requested; "berth volume list" shows its progress`);
  else await followRequest(context, claim, [moveToAnnotation, flags.to ?? '']);
  if (hadPods) await untilPodsReady(context, claim);
  return 0;
}

export function failOver(context: VolumeContext, text: string, flags: FailoverFlags): Promise<number> {
  const { namespace = context.client.namespace } = flags;
  return withClaim(context, { text, namespace }, (shown, name) => failOverClaim(shown, { name, namespace }, flags));
}

async function failOverClaim(context: VolumeContext, claim: ClaimName, flags: FailoverFlags): Promise<number> {
  const { client, terminal, world } = context;
  const stored = await client.json<PersistentVolumeClaim>({ path: claimPath(claim) });
  const copyMs = standbyTimeMs(stored);
  for (const { message, type } of stored.status?.conditions ?? [])
    if (type === standbyCondition || type === standbyGroupCondition) terminal.line(`${titleOf(claim)}: ${message}`);
  if (copyMs === undefined)
    throw new Error(
      `${titleOf(claim)} has no complete standby copy to fail over to. After a recovery, try again when the standby's node has listed its copies`,
    );
  const loss = isStandbyOlderThanRestore(stored)
    ? 'The standby copy is older than the last restore: a failover brings back the data that the restore has replaced'
    : `A failover loses ${lossSinceText(formatTime(copyMs), { spanMs: world.clock.wallMs() - copyMs, isLimit: false })}`;
  const warning = `${loss}. Unless its agent is connected, make sure that ${flags.from} is switched off: if it is only cut off, its pods may still be running.`;
  const overridden = flags.force === true ? overriddenObstacle(context, stored) : undefined;
  if (!(await confirmed(terminal, warning, flags.yes === true))) return 1;
  const hadPods = (await podsOf(context, claim)).length > 0;
  await annotate(context, claim, {
    [failoverFromAnnotation]: flags.from,
    [failoverForceAnnotation]: overridden === undefined ? null : flags.from,
  });
  await followRequest(context, claim, [failoverFromAnnotation, flags.from]);
  if (overridden !== undefined) terminal.line(`${titleOf(claim)}: its pods may stay Pending while ${overridden}`);
  else if (hadPods) await untilPodsReady(context, claim);
  return 0;
}

/** `--force` applies only if the user has seen the obstacle. */
function overriddenObstacle({ terminal }: VolumeContext, { status }: PersistentVolumeClaim): string | undefined {
  const obstacle = status?.conditions?.find(({ type }) => type === failoverBlockedCondition)?.message;
  terminal.error(
    obstacle === undefined
      ? 'Warning: --force has no effect, because the servers report no obstacle of placement.'
      : `Warning: --force overrides this obstacle: ${obstacle}`,
  );
  return obstacle;
}

/** Moves the claim's volume to any suitable node. After `timeoutMs` it throws, and the move continues. */
export async function moveAway(
  context: VolumeContext,
  claim: ClaimName,
  nodeName: string,
  timeoutMs: number,
): Promise<void> {
  await annotate(context, claim, { [moveFromAnnotation]: nodeName });
  await followRequest(context, claim, [moveFromAnnotation, nodeName], timeoutMs);
}

async function annotate(
  { client }: VolumeContext,
  claim: ClaimName,
  annotations: Readonly<Record<string, string | null>>,
): Promise<void> {
  const body = { metadata: { annotations: { ...annotations, [switchedByAnnotation]: null } } };
  await client.json({ method: 'PATCH', path: claimPath(claim), contentType: 'application/merge-patch+json', body });
}

/** Shows progress until the controller has removed the request. Throws unless this request has moved the volume. */
export async function followRequest(
  context: VolumeContext,
  claim: ClaimName,
  [key, nodeName]: readonly [key: string, nodeName: string],
  timeoutMs: number = Number.POSITIVE_INFINITY,
): Promise<void> {
  const { terminal, world } = context;
  const client = context.client.withRetries(world);
  const endMs = world.clock.monotonicMs() + timeoutMs;
  let printed = { reason: '', message: '', atMs: 0 };
  for (;;) {
    const { metadata, status } = await client.json<PersistentVolumeClaim>({ path: claimPath(claim) });
    const condition = status?.conditions?.find(({ type }) => type === movingCondition);
    const own = `${key}=${nodeName}`;
    const { [key]: requested, [switchedByAnnotation]: switchedBy = own } = metadata.annotations ?? {};
    const other = requested === undefined ? (condition?.reason === 'Moved' ? switchedBy : own) : `${key}=${requested}`;
    if (other !== own) throw new Error(`${titleOf(claim)}: the request was superseded by another one, ${other}`);
    if (requested === undefined) {
      if (condition?.reason === 'Moved') return terminal.line(`${titleOf(claim)}: ${condition.message}`);
      throw new Error(
        `${titleOf(claim)}: ${condition?.status === 'False' ? condition.message : 'the request was cancelled'}`,
      );
    }
    const { message = 'waiting for the controller', reason = '' } = condition?.status === 'True' ? condition : {};
    const atMs = world.clock.monotonicMs();
    if (atMs > endMs)
      throw new Error(`${titleOf(claim)} has not moved yet: ${message}. The move continues unless you cancel it`);
    const isDue = !terminal.isInteractive && message !== printed.message && atMs - printed.atMs >= progressLineMs;
    if (reason !== printed.reason || isDue) {
      terminal.line(`${titleOf(claim)}: ${message}`);
      printed = { reason, message, atMs };
    }
    if (message !== printed.message) terminal.status(`${titleOf(claim)}: ${message}`);
    await world.timers.sleep(pollIntervalMs);
  }
}

async function untilPodsReady(context: VolumeContext, claim: ClaimName): Promise<void> {
  const { terminal, world } = context;
  const isReady = ({ status }: Pod) =>
    status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
  for (const endMs = world.clock.monotonicMs() + podStartMs; world.clock.monotonicMs() < endMs;) {
    const pods = await podsOf(context, claim);
    if (pods.length > 0 && pods.every(isReady)) {
      for (const { metadata, spec } of pods) terminal.line(`pod ${metadata.name} is ready on node ${spec.nodeName}`);
      return;
    }
    terminal.status(`${titleOf(claim)}: waiting for its pods to be ready`);
    await world.timers.sleep(pollIntervalMs);
  }
  terminal.error(`${titleOf(claim)}: its pods are not ready yet; "berth status" shows why`);
}

/** The claim's active pods that a controller would recreate. */
async function podsOf({ client, world }: VolumeContext, { name, namespace }: ClaimName): Promise<readonly Pod[]> {
  const pods = await itemsOf<Pod>(
    client.withRetries(world),
    `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`,
  );
  return pods.filter(
    (pod) =>
      pod.metadata.deletionTimestamp === undefined &&
      pod.metadata.ownerReferences !== undefined &&
      !isFinalPhase(pod.status?.phase) &&
      podClaims(pod).some((each) => each.name === name),
  );
}

function titleOf({ name, namespace }: ClaimName): string {
  return `claim ${namespace}/${name}`;
}
