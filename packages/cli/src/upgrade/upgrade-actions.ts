import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import {
  describePackage,
  isBlocked,
  isUnfinished,
  packagesPath,
  type UpgradePlan,
  type UpgradeState,
  type UpgradeStatus,
} from '@berth/upgrade';
import type { World } from '@berth/world';
import { type ApiClient, isTransient } from '../client/api-client.ts';
import { confirmed } from '../terminal/confirmation.ts';
import { terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { askUpgrade, rebootText, showMachines, showPlan, upgradeSummary, upgradeText } from './upgrade-text.ts';

interface Context {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: World;
}

export interface SlotFlags {
  readonly slots?: number;
  readonly detach?: boolean;
}

export interface ApplyFlags extends SlotFlags {
  /** In seconds. */
  readonly healthTimeout?: number;
  readonly sha256?: string;
  readonly force?: boolean;
}

const pollMs = 1_000;

async function openPackage(terminal: Terminal, file: string): ReturnType<typeof describePackage> {
  const described = await describePackage(resolve(file));
  terminal.line(`Package: ${described.build.version} for ${described.build.architecture}, SHA-256 ${described.digest}`);
  return described;
}

export async function plan(
  { client, terminal }: Context,
  file: string | undefined,
  { slots }: SlotFlags,
): Promise<number> {
  const build = file === undefined ? undefined : (await openPackage(terminal, file)).build;
  const result = await askUpgrade<UpgradePlan>(client, '/plan', { build, slots });
  showPlan(terminal, result);
  return isBlocked(result, false) ? 1 : 0;
}

export async function apply(context: Context, file: string, flags: ApplyFlags): Promise<number> {
  const { client, terminal, world } = context;
  const { detach, force = false, healthTimeout: healthSeconds, sha256, slots } = flags;
  const { build, digest } = await openPackage(terminal, file);
  if (sha256 !== undefined && sha256.toLowerCase() !== digest)
    throw new Error(`--sha256: ${file} has the digest ${digest}, expected ${sha256}`);
  const retrying = client.withRetries(world);
  const { upgrade: before } = await askUpgrade<UpgradeStatus>(retrying);
  if (before?.phase !== 'running' || before.digest !== digest) {
    const result = await askUpgrade<UpgradePlan>(retrying, '/plan', { build, slots });
    showPlan(terminal, result);
    if (isBlocked(result, force))
      throw new Error(`the upgrade was not started${isBlocked(result, true) ? '' : '; --force accepts the risks'}`);
    if (result.waves.length === 0) {
      terminal.line('There is no machine to upgrade.');
      return 0;
    }
    const { size } = await stat(file);
    await terminalSteps(terminal, world.clock).run('uploading the package', async (progress) => {
      const stream = createReadStream(file);
      using _progress = world.timers.every(pollMs, () => progress(`${Math.round((100 * stream.bytesRead) / size)} %`));
      await client.json({ method: 'PUT', path: packagesPath + digest, stream });
      progress('');
    });
  }
  const { upgrade } = await askUpgrade<UpgradeState>(retrying, '/apply', {
    build,
    digest,
    slots,
    healthSeconds,
    force,
  });
  if (upgrade?.snapshot !== undefined) terminal.line(`Snapshot: ${upgrade.snapshot}`);
  terminal.line('The servers continue without this command. See "berth upgrade status" and "berth upgrade cancel".');
  return detach ? 0 : followUpgrade(context, upgrade?.id);
}

export async function status(context: Context, watch: boolean): Promise<number> {
  const { client, terminal } = context;
  const current = await askUpgrade<UpgradeStatus>(client);
  if (watch && isUnfinished(current.upgrade)) return followUpgrade(context, current.upgrade?.id);
  terminal.line(upgradeSummary(current));
  if (current.upgrade?.snapshot !== undefined) terminal.line(`Snapshot: ${current.upgrade.snapshot}`);
  terminal.line(`Slots: ${current.slots}`);
  showMachines(terminal, current);
  return 0;
}

export async function cancel({ client, terminal }: Context): Promise<number> {
  await askUpgrade(client, '/cancel', {});
  terminal.line('No further machine is upgraded or rebooted. A machine that is restarting finishes by itself.');
  return 0;
}

export async function finalize({ client, terminal }: Context, yes: boolean): Promise<number> {
  const warning = 'Afterwards, only the restore of an earlier snapshot can return the cluster to an earlier release.';
  const { clusterVersion, machines } = await askUpgrade<UpgradeStatus>(client);
  const isFinal = machines.some(({ report }) => report?.build.clusterVersionMax === clusterVersion);
  if (!isFinal && !(await confirmed(terminal, warning, yes))) return 1;
  terminal.line(`The cluster version is ${(await askUpgrade<UpgradeState>(client, '/finalize', {})).clusterVersion}.`);
  return 0;
}

export async function reboot(
  context: Context,
  nodes: readonly string[],
  { detach, slots }: SlotFlags,
): Promise<number> {
  const requested = await askUpgrade<UpgradeState>(context.client, '/reboot', { nodes, slots });
  context.terminal.line(
    'The servers continue without this command. See "berth upgrade status" and "berth upgrade cancel".',
  );
  if (detach) return 0;
  const ids = requested.reboots.filter(({ node }) => nodes.includes(node)).map(({ id }) => id);
  let hasAppeared = false;
  return follow(context, ({ reboots }) => {
    const shown = reboots.filter(({ id, phase }) => ids.includes(id) || phase === 'failed');
    const lines = shown.map((each) => [each.node, `node/${each.node}: ${rebootText(each)}`] as const);
    hasAppeared ||= shown.length > 0;
    if (shown.some(({ phase }) => phase === 'failed')) return { lines, exitCode: 1 };
    if (!hasAppeared || shown.some(({ phase }) => phase !== 'done')) return { lines };
    return { lines, exitCode: shown.filter(({ isCancelled }) => !isCancelled).length === ids.length ? 0 : 1 };
  });
}

function followUpgrade(context: Context, id: string | undefined): Promise<number> {
  return follow(context, (current) => {
    // Another server may not have the new upgrade yet.
    if (current.upgrade?.id !== id && !isUnfinished(current.upgrade)) return { lines: [] };
    const machines = current.machines.flatMap((machine) => {
      const text = upgradeText(current, machine);
      return text === undefined ? [] : [[machine.key, `${machine.key}: ${text}`] as const];
    });
    const lines = [...machines, ['', upgradeSummary(current)] as const];
    return isUnfinished(current.upgrade)
      ? { lines }
      : { lines, exitCode: current.upgrade?.phase === 'completed' ? 0 : 1 };
  });
}

interface Progress {
  /** A line is printed when it differs from the last one with its key. */
  readonly lines: readonly (readonly [key: string, text: string])[];
  readonly exitCode?: number;
}

/** Polls the status, also while the server restarts. */
async function follow(
  { client, terminal, world }: Context,
  read: (status: UpgradeStatus) => Progress,
): Promise<number> {
  const printed = new Map<string, string>();
  for (; ; await world.timers.sleep(pollMs)) {
    const { exitCode, lines } = await askUpgrade<UpgradeStatus>(client).then(read, (error: unknown): Progress => {
      if (!isTransient(error)) throw error;
      return { lines: [['', `waiting for ${client.server}`]] };
    });
    for (const [key, text] of lines) {
      if (printed.get(key) !== text) terminal.line(text);
      printed.set(key, text);
    }
    if (exitCode !== undefined) return exitCode;
  }
}
