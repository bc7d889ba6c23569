import {
  type ConfigMap,
  formatDuration,
  lossText,
  type PersistentVolumeClaim,
  resources,
  standbyRequestOf,
  storageCommand,
} from '@berth/api';
import {
  defaultIntervals,
  protectionFault,
  protectionName,
  protectionObject,
  protectionOf,
  protectionRecordOf,
  type StackProtection,
} from '@berth/api/stack';
import { found } from '@berth/client';
import {
  applyObject,
  beginRemoval,
  liveServices,
  manifestOf,
  missingStack,
  objectsOf,
  type StackObject,
} from '@berth/stack';
import { progressLines } from '../terminal/progress-display.ts';
import { type DataState, dataStates } from './protection-states.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { readSurvival } from './survival-report.ts';

export interface ProtectFlags extends StackProtection {
  readonly off?: boolean;
  /** In seconds. */
  readonly timeout: number;
}

const pollIntervalMs = 500;
/** A fault must last this long, because a condition can still describe the state before the user's remedy. */
const faultMs = 5_000;

function protectionPath({ namespace, stack }: StackContext): string {
  return `/api/v1/namespaces/${namespace}/configmaps/${protectionName(stack)}`;
}

export async function storedProtection(context: StackContext): Promise<StackProtection | undefined> {
  return protectionOf(await found<ConfigMap>(context.client, protectionPath(context)));
}

export async function removeProtection(context: StackContext): Promise<void> {
  await beginRemoval(context.client, protectionPath(context));
}

/** `berth stack protect`. Returns 0 only if all data that the user has not left out has a consistent standby copy. */
export async function protectStack(given: StackContext, flags: ProtectFlags): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  checkFlags(flags);
  const stored = await storedProtection(context);
  if (stored === undefined && (await liveServices(context)).size === 0) throw missingStack(context);
  if (flags.off) return await endProtection(context, stored);
  const interval = flags.interval === 'auto' ? undefined : (flags.interval ?? stored?.interval);
  const protection = { interval, pause: flags.pause ?? stored?.pause };
  await applyObject(context, manifestOf(protectionObject(context.stack, protection)), { dryRun: false });
  context.terminal.line(`The cluster now keeps a standby copy of each volume of ${context.stack}, also of later ones.`);
  return await report(context, await awaitCopies(context, protection, flags.timeout), protection);
}

function checkFlags({ interval, off, pause }: ProtectFlags): void {
  if (off && (interval ?? pause) !== undefined) throw new Error('--off cannot be combined with --interval or --pause');
  const given = { interval: interval === 'auto' ? undefined : interval, pause };
  for (const field of ['interval', 'pause'] as const) {
    const text = given[field];
    const fault = text === undefined ? undefined : protectionFault(field, text);
    if (fault !== undefined) throw new Error(`--${field} ${fault}, got ${JSON.stringify(text)}`);
  }
}

function claimsOf(context: StackContext): Promise<readonly PersistentVolumeClaim[]> {
  return objectsOf<StackObject & PersistentVolumeClaim>(context, resources.persistentVolumeClaims);
}

async function endProtection(context: StackContext, stored: StackProtection | undefined): Promise<number> {
  const { stack, terminal } = context;
  await removeProtection(context);
  terminal.line(
    stored === undefined
      ? `The stack ${stack} is not protected.`
      : `The stack ${stack} is no longer protected. Its standby copies are deleted, except those that a volume's own labels ask for.`,
  );
  return 0;
}

/** Ends when no copy is being made and every fault has lasted, or at the timeout. */
async function awaitCopies(
  context: StackContext,
  protection: StackProtection,
  timeoutSeconds: number,
): Promise<readonly DataState[]> {
  const { terminal, world } = context;
  const startMs = world.clock.wallMs();
  const announced = new Set<string>();
  const showProgress = progressLines(terminal, world);
  for (let faults = { text: '', sinceMs: startMs }; ; await world.timers.sleep(pollIntervalMs)) {
    const [claims, services] = await Promise.all([claimsOf(context), liveServices(context)]);
    const nowMs = world.clock.wallMs();
    const states = dataStates(context, { claims, services: [...services.values()], protection, nowMs });
    const names = (wanted: DataState['kind']) => states.flatMap(({ kind, name }) => (kind === wanted ? name : []));
    const [copying, text] = [names('copying'), names('fault').join()];
    if (text !== faults.text) faults = { text, sinceMs: nowMs };
    const isSettled = copying.length === 0 && (text === '' || nowMs - faults.sinceMs >= faultMs);
    if (isSettled || nowMs - startMs >= timeoutSeconds * 1_000) {
      terminal.status('');
      return states;
    }
    const progress = `waiting for the copies of ${(copying.length > 0 ? copying : names('fault')).join(', ')}`;
    if (!terminal.isInteractive && copying.some((name) => !announced.has(name))) terminal.line(progress);
    else showProgress(`${progress} (${formatDuration(nowMs - startMs)})`);
    for (const name of copying) announced.add(name);
  }
}

/** The same statement as that of `berth stack ps`. */
async function failoverLoss(context: StackContext): Promise<string> {
  const survival = await readSurvival(context).catch(() => undefined);
  const losses = survival?.losses.filter(({ lossSeconds }) => lossSeconds !== undefined) ?? [];
  if (losses.length === 0) return 'all writes since that copy';
  const spanMs = 1_000 * Math.max(...losses.map(({ lossSeconds = 0 }) => lossSeconds));
  return lossText({ spanMs, isLimit: !losses.some(({ isLossGrowing }) => isLossGrowing) });
}

async function report(
  context: StackContext,
  states: readonly DataState[],
  { interval }: StackProtection,
): Promise<number> {
  const { stack, terminal } = context;
  const width = Math.max(0, ...states.map(({ name }) => name.length));
  for (const { name, text } of states) terminal.line(`  ${name.padEnd(width)}  ${text}`);
  const asking = states.flatMap(({ claim }) => (claim && standbyRequestOf(claim) ? [claim] : []));
  for (const node of new Set(asking.flatMap((claim) => protectionRecordOf(claim)?.nodeWithoutReflinks ?? []))) {
    const effect = interval === undefined ? `, and the default interval is ${defaultIntervals.withoutReflinks}` : '';
    terminal.line(
      `Node ${node} has no reflinks, so each refresh copies whole volumes and pauses longer${effect}. For a cheap copy every minute, an administrator runs "${storageCommand(node)}".`,
    );
  }
  const count = (...kinds: readonly DataState['kind'][]) => states.filter(({ kind }) => kinds.includes(kind));
  const open = count('copying', 'fault', 'obstacle');
  if (open.length > 0) {
    terminal.error(`The stack ${stack} is not fully protected. The setting is stored, and the cluster keeps trying.`);
    for (const [remedy, own] of Map.groupBy(open, (each) => each.remedy ?? 'Wait, or pass a longer --timeout'))
      terminal.error(`  ${own.map(({ name }) => name).join(', ')}: ${remedy}.`);
    terminal.error(`Then run "${stackCommandLine('protect', context)}" again.`);
    return 1;
  }
  const others = count('skipped').map(({ name }) => name);
  const exception = others.length === 0 ? '' : `, except ${others.join(', ')}`;
  terminal.line(
    states.length === 0
      ? `The stack ${stack} has no volumes yet.`
      : `Every volume of ${stack} has a consistent standby copy${exception}. A failover loses ${await failoverLoss(context)}.`,
  );
  return 0;
}
