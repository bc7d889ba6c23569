import { type Machine, ownBuild, type Reboot, type UpgradePlan, type UpgradeStatus } from '@berth/upgrade';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { continuedText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** Sends a request below `/berth/v1/upgrade`: a POST if it has a body. */
export async function askUpgrade<T>(client: ApiClient, path = '', body?: object): Promise<T> {
  try {
    return await client.json<T>({ path: `/berth/v1/upgrade${path}`, ...(body && { method: 'POST', body }) });
  } catch (error) {
    if (!(error instanceof ApiFailure && error.code === 404) || error.resource === 'nodes') throw error;
    throw new Error(`${client.server} is simulated, so it reports no versions and cannot be upgraded`, {
      cause: error,
    });
  }
}

export function showClientVersion(terminal: Terminal): void {
  terminal.line(`Client: ${ownBuild().version}`);
}

export async function showVersions(client: ApiClient, terminal: Terminal): Promise<number> {
  showMachines(terminal, await askUpgrade<UpgradeStatus>(client));
  return 0;
}

export function showMachines(terminal: Terminal, status: UpgradeStatus): void {
  const { clusterVersion, machines } = status;
  const canRise = machines.every(({ report }) => (report?.build.clusterVersionMax ?? 0) > clusterVersion);
  terminal.line(`Cluster version: ${clusterVersion}${canRise ? ' ("berth upgrade finalize" raises it)' : ''}`);
  const rows = machines.map((machine) => [
    machine.key,
    machine.zone,
    machine.version ?? 'earlier release',
    [machine.isReady ? 'ready' : 'not ready', activityOf(status, machine)].filter(Boolean).join(', '),
  ]);
  for (const line of formatTable([['MACHINE', 'ZONE', 'VERSION', 'STATE'], ...rows])) terminal.line(line);
}

function activityOf(status: UpgradeStatus, machine: Machine): string | undefined {
  const reboot = status.reboots.find(({ node }) => `node/${node}` === machine.key);
  const isWaiting = status.upgrade?.phase === 'running' && status.upgrade.waiting.includes(machine.key);
  return reboot ? rebootText(reboot) : isWaiting ? 'waiting for its wave' : upgradeText(status, machine);
}

/** What the last upgrade did or does to a machine; undefined if it has not reached the machine. */
export function upgradeText({ upgrade }: UpgradeStatus, { key, report }: Machine): string | undefined {
  if (upgrade?.failures[key] !== undefined) return `failed: ${upgrade.failures[key]}`;
  if (upgrade?.done.includes(key)) return 'upgraded';
  if (!upgrade?.active.includes(key)) return undefined;
  return (report?.task?.id === upgrade.id && report.task.state === 'running' && report.task.message) || 'upgrading';
}

export function rebootText({ error, isCancelled, phase, waitsFor }: Reboot): string {
  if (phase === 'failed') return `reboot failed: ${error}`;
  if (phase === 'done') return isCancelled ? 'reboot cancelled' : 'rebooted';
  if (phase === 'waiting' && waitsFor !== undefined) return `waiting to reboot: ${waitsFor}`;
  return phase === 'waiting' ? 'waiting to reboot' : phase;
}

export function upgradeSummary({ upgrade }: UpgradeStatus): string {
  if (upgrade === undefined) return 'The cluster has not been upgraded by command.';
  const { active, build, done, failures, message, phase, waiting } = upgrade;
  const total = done.length + active.length + waiting.length + Object.keys(failures).length;
  return `Upgrade to ${build.version}: ${phase}, ${done.length} of ${total} machines upgraded${message ? `, ${message}` : ''}`;
}

export function showPlan(terminal: Terminal, { findings, waves }: UpgradePlan): void {
  for (const { level, message } of findings)
    terminal.line(`${terminal.style(level === 'warning' ? 'yellow' : 'red', `${level}:`)} ${continuedText(message)}`);
  if (findings.length === 0) terminal.line('Version skew, health and backups have no problems.');
  for (const [index, wave] of waves.entries()) terminal.line(`wave ${index + 1}: ${wave.join(', ')}`);
}
