import { cordonAtStart } from './migrations/reboot-cordon.ts';
import { holdsSlot, type Machine, type Reboot, type Upgrade, type UpgradeState } from './upgrade-state.ts';

/** What the NodeMaintenance objects say about the reboots. */
export interface MaintenanceFacts {
  /** The nodes that are cordoned and have no pods left to evict. */
  readonly drained: ReadonlySet<string>;
  /** Why the reboot gets no disruption slot. */
  slotObstacle?(reboot: Reboot): string | undefined;
  drainFailure?(reboot: Reboot): string | undefined;
  /** Whether only users and other maintenances hold the node's cordon. */
  isKeptCordoned?(reboot: Reboot): boolean;
}

export interface Observation extends MaintenanceFacts {
  readonly machines: readonly Machine[];
  /** Why no further machine may get the upgrade's build. */
  readonly obstacle?: string | undefined;
  readonly nowMs: number;
}

type Machines = ReadonlyMap<string, Machine>;

/** The time for a download, in addition to the time of the health check. */
const downloadMs = 15 * 60_000;
const drainMs = 10 * 60_000;
const rebootMs = 20 * 60_000;
/** A node that still asks for a reboot after one is not rebooted again for this long. */
const rebootRecordMs = 3_600_000;
const lostNodeError = 'the node did not return within 20 minutes, and stays cordoned';

/** Whether the reboot has failed in such a way that a user must uncordon its node. */
export function leavesCordon({ error }: Reboot): boolean {
  return error === lostNodeError;
}

/** Decides the next step of the upgrade and of the reboots. Every leader reaches the same result from the stored state. */
export function nextState(state: UpgradeState, observation: Observation): UpgradeState {
  const { nowMs } = observation;
  const machines: Machines = new Map(observation.machines.map((machine) => [machine.key, machine]));
  const reboots = [
    ...state.reboots.flatMap((reboot) => advanceReboot(reboot, machines.get(`node/${reboot.node}`), observation) ?? []),
    ...observation.machines
      .filter(({ name, report }) => report?.wantsReboot === true && !state.reboots.some(({ node }) => node === name))
      .map(({ name }): Reboot => ({ id: `${nowMs}`, node: name, phase: 'waiting', sinceMs: nowMs })),
  ];
  const collected = state.upgrade && collectResults(state.upgrade, machines, nowMs);
  const started = startReboots({ ...state, reboots, upgrade: collected }, machines, observation);
  const rebooting = started.filter(holdsSlot).flatMap(({ node }) => machines.get(`node/${node}`) ?? []);
  const upgrade = collected && startWave(collected, machines, { rebooting, slots: state.slots, ...observation });
  return { ...state, reboots: started, upgrade };
}

/** Stops the upgrade and the reboots. A machine that is already restarting finishes by itself. */
export function cancelled(state: UpgradeState): UpgradeState {
  const { upgrade } = state;
  const reboots = state.reboots.flatMap((reboot): readonly Reboot[] => {
    if (reboot.phase === 'waiting' || reboot.phase === 'failed') return [];
    return [reboot.phase === 'draining' ? { ...reboot, phase: 'uncordoning', isCancelled: true } : reboot];
  });
  const phase = upgrade?.phase === 'running' ? 'cancelled' : upgrade?.phase;
  return { ...state, reboots, upgrade: upgrade && phase && { ...upgrade, phase, active: [], message: undefined } };
}

function collectResults(upgrade: Upgrade, machines: Machines, nowMs: number): Upgrade {
  const isLate = nowMs - upgrade.activeSinceMs > downloadMs + upgrade.healthSeconds * 1_000;
  const active: string[] = [];
  const done = [...upgrade.done];
  const failures = { ...upgrade.failures };
  for (const key of upgrade.active) {
    const machine = machines.get(key);
    if (machine === undefined) continue;
    const task = machine.report?.task?.id === upgrade.id ? machine.report.task : undefined;
    if (task?.state === 'failed') failures[key] = task.message;
    else if (task?.state === 'done' && machine.isReady) done.push(key);
    else if (isLate) failures[key] = 'the machine did not report a result in time';
    else active.push(key);
  }
  const phase = upgrade.phase === 'running' && Object.keys(failures).length > 0 ? 'failed' : upgrade.phase;
  const waiting = phase === 'running' ? upgrade.waiting.filter((key) => machines.has(key)) : upgrade.waiting;
  return { ...upgrade, phase, waiting, active, done, failures };
}

interface Capacity extends Observation {
  readonly rebooting: readonly Machine[];
  readonly slots: number;
}

function startWave(upgrade: Upgrade, machines: Machines, { rebooting, slots, nowMs, obstacle }: Capacity): Upgrade {
  if (upgrade.phase !== 'running' || upgrade.active.length > 0) return upgrade;
  const waiting = upgrade.waiting.flatMap((key) => machines.get(key) ?? []);
  const [first] = waiting;
  if (first === undefined) return { ...upgrade, phase: 'completed', message: undefined };
  if (obstacle !== undefined) return { ...upgrade, message: obstacle };
  const servers = waiting.filter(({ role }) => role === 'server');
  const wave =
    servers.length > 0
      ? [servers.find(({ isLeader }) => isLeader !== true) ?? first]
      : waiting
          .filter((node) => node.zone === first.zone && !rebooting.includes(node))
          .slice(0, Math.max(0, slots - rebooting.length));
  const reboot = rebooting.find(({ zone }) => servers.length > 0 || zone !== first.zone || wave.length === 0);
  if (reboot !== undefined) return { ...upgrade, message: `waiting for the reboot of ${reboot.key}` };
  // A machine that fails after its health check stops the upgrade too.
  const upgraded = new Set(upgrade.done);
  const unready = machines
    .values()
    .filter((each) => each.role === 'server' || wave.includes(each) || upgraded.has(each.key))
    .find((each) => !each.isReady && !rebooting.includes(each));
  if (unready !== undefined) return { ...upgrade, message: `waiting until ${unready.key} is ready` };
  const active = wave.map(({ key }) => key);
  const rest = upgrade.waiting.filter((key) => !active.includes(key));
  return { ...upgrade, waiting: rest, active, activeSinceMs: nowMs, message: undefined };
}

/** Returns undefined if the record is no longer needed. */
function advanceReboot(reboot: Reboot, node: Machine | undefined, observation: Observation): Reboot | undefined {
  const { drained, drainFailure, isKeptCordoned, nowMs, slotObstacle } = observation;
  if (node === undefined) return undefined;
  const ageMs = nowMs - reboot.sinceMs;
  const enter = (phase: Reboot['phase'], error?: string): Reboot => ({
    ...reboot,
    phase,
    sinceMs: nowMs,
    ...(error === undefined ? {} : { error }),
  });
  const task = node.report?.task?.id === reboot.id ? node.report.task : undefined;
  switch (reboot.phase) {
    case 'draining':
      if (drained.has(reboot.node)) return enter('rebooting');
      // Another maintenance was admitted first.
      if (slotObstacle?.(reboot) !== undefined) return { ...enter('waiting'), hasMaintenance: false };
      if (drainFailure?.(reboot) !== undefined) return enter('uncordoning', drainFailure(reboot));
      return ageMs > drainMs
        ? enter('uncordoning', 'the node still had pods after 10 minutes: check their PodDisruptionBudgets')
        : reboot;
    case 'rebooting':
      if (task?.state === 'failed') return enter('uncordoning', task.message);
      if (task?.state === 'done' && node.isReady) return enter('uncordoning');
      return ageMs > rebootMs ? enter('failed', lostNodeError) : reboot;
    case 'uncordoning':
      if (node.isCordoned === true && isKeptCordoned?.(reboot) !== true) return reboot;
      return enter(reboot.error === undefined ? 'done' : 'failed');
    case 'done':
      return ageMs > rebootRecordMs ? undefined : reboot;
    default:
      return reboot;
  }
}

function startReboots(
  { reboots, slots, upgrade }: UpgradeState,
  machines: Machines,
  { nowMs, slotObstacle }: Observation,
): readonly Reboot[] {
  const servers = [...machines.values()].filter(({ role }) => role === 'server');
  if (reboots.some(({ error }) => error !== undefined) || servers.some(({ isReady }) => !isReady)) return reboots;
  const keys = [...(upgrade?.active ?? []), ...reboots.filter(holdsSlot).map(({ node }) => `node/${node}`)];
  const busy = keys.flatMap((key) => machines.get(key) ?? []);
  return reboots.map(({ waitsFor: _waitsFor, ...reboot }) => {
    const node = machines.get(`node/${reboot.node}`);
    if (reboot.phase !== 'waiting' || node?.isReady !== true || busy.length >= slots) return reboot;
    // Two servers must never be down at once.
    const conflicts = (other: Machine): boolean =>
      other === node ||
      other.role === 'server' ||
      other.zone !== node.zone ||
      (other.hostsServer === true && node.hostsServer === true);
    if (busy.some(conflicts)) return reboot;
    const waitsFor = slotObstacle?.(reboot);
    if (waitsFor !== undefined) return { ...reboot, waitsFor };
    busy.push(node);
    return { ...reboot, phase: 'draining', sinceMs: nowMs, ...cordonAtStart(node) };
  });
}
