import {
  type ConversionPhase,
  type ConversionPlan,
  describeFileSystem,
  formatBytes,
  formatDuration,
  isConversionFinished,
  oldDataRemedy,
  type StorageConversion,
  type StorageConversionSpec,
  type StorageConversionStatus,
  type Stored,
  storageCommand,
} from '@berth/api';
import type { HealthResponse } from '@berth/api/health';
import { confirmed } from '../terminal/confirmation.ts';
import { terminalSteps } from '../terminal/steps.ts';
import { ifStatus, type VolumeContext } from './volume-access.ts';

export interface NodeStorageFlags {
  readonly loopFile?: boolean;
  readonly disk?: string;
  readonly return?: boolean;
  readonly removeOldData?: boolean;
  readonly cancel?: boolean;
  readonly yes?: boolean;
}

type Conversion = Stored<StorageConversion>;

const collection = '/apis/berth.dev/v1/storageconversions';
const pollMs = 500;
/** The phases that the command follows after the confirmation, in their order. */
const stepTitles: Readonly<Partial<Record<ConversionPhase, string>>> = {
  Copying: 'the volumes are copied while the services run',
  Switching: 'the services stop, and the volumes switch',
  Starting: 'the services are healthy again',
  RemovingOldData: 'the old data is given up',
};

/** `berth node storage`. The cluster carries out a conversion, also if the command is interrupted. */
export async function nodeStorage(given: VolumeContext, name: string, flags: NodeStorageFlags): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  await context.client.json({ path: `/api/v1/nodes/${encodeURIComponent(name)}` });
  const present = await readConversion(context, name);
  const spec = specOf(flags);
  if (flags.cancel === true) return await cancel(context, name, present);
  if (spec === undefined) return await show(context, name, present);
  const conversion = await start(context, name, spec, present);
  if (conversion.spec.confirmed !== true && !(await confirm(context, conversion, flags.yes === true))) return 1;
  await follow(context, conversion);
  return 0;
}

function specOf(flags: NodeStorageFlags): StorageConversionSpec | undefined {
  if (flags.disk !== undefined) return { action: 'UseDisk', disk: flags.disk };
  if (flags.loopFile === true) return { action: 'UseLoopFile' };
  if (flags.return === true) return { action: 'Return' };
  return flags.removeOldData === true ? { action: 'RemoveOldData' } : undefined;
}

function readConversion({ client }: VolumeContext, name: string): Promise<Conversion | undefined> {
  return client.json<Conversion>({ path: `${collection}/${encodeURIComponent(name)}` }).catch(ifStatus(404));
}

/** A repeated request must not delete a later conversion. */
async function remove({ client }: VolumeContext, { metadata: { name, uid } }: Conversion): Promise<void> {
  await client
    .json({ method: 'DELETE', path: `${collection}/${name}`, body: { preconditions: { uid } } })
    .catch(ifStatus(404));
}

async function show(context: VolumeContext, name: string, conversion: Conversion | undefined): Promise<number> {
  const { client, terminal } = context;
  const { nodes } = await client.json<HealthResponse>({ path: '/berth/v1/health' });
  const found = nodes.find((node) => node.name === name)?.volumeFileSystem;
  const isActive = conversion !== undefined && !isConversionFinished(conversion);
  if (found === undefined)
    terminal.line(
      `${name} does not report its volume file system. "berth status" shows whether the node has a problem; agents before 0.6.0 do not report it.`,
    );
  else terminal.line(`The volumes of ${name} are on ${describeFileSystem(found)}.`);
  if (found?.growableBytes !== undefined)
    terminal.line(
      `The loop file has ${formatBytes(found.totalBytes)}, and can grow by ${formatBytes(found.growableBytes)}.`,
    );
  if (conversion !== undefined)
    terminal.line(`Conversion (${conversion.status?.phase ?? 'Planning'}): ${conversion.status?.message ?? ''}`);
  if (!isActive && found?.oldData !== undefined)
    terminal.line(`The old data is in ${found.oldData}. ${oldDataRemedy(name)}.`);
  else if (!isActive && found?.hasReflinks === false)
    terminal.line(`Backups and snapshots of a large database need reflinks. To get them, run: ${storageCommand(name)}`);
  return found === undefined ? 1 : 0;
}

async function cancel(context: VolumeContext, name: string, conversion: Conversion | undefined): Promise<number> {
  if (conversion === undefined || isConversionFinished(conversion))
    throw new Error(`${name} has no conversion that is under way`);
  await remove(context, conversion);
  context.terminal.line(
    `The conversion is cancelled. If ${name} has not switched yet, it gives up the copy. Otherwise it keeps the old data. "berth node storage ${name}" shows where the volumes are.`,
  );
  return 0;
}

/** Creates the conversion, or finds the one that an earlier command has started. */
async function start(
  context: VolumeContext,
  name: string,
  spec: StorageConversionSpec,
  present: Conversion | undefined,
): Promise<Conversion> {
  if (present !== undefined && !isConversionFinished(present) && present.spec.confirmed === true) {
    if (present.spec.action === spec.action && present.spec.disk === spec.disk) return present;
    const isAboutOldData = spec.action === 'Return' || spec.action === 'RemoveOldData';
    if (!isAboutOldData || present.status?.phase !== 'Starting')
      throw new Error(
        `another conversion of ${name} is under way: wait for it, or run "berth node storage ${name} --cancel"`,
      );
  }
  if (present !== undefined) await remove(context, present);
  const body = { apiVersion: 'berth.dev/v1', kind: 'StorageConversion', metadata: { name }, spec };
  return await context.client.json<Conversion>({ method: 'POST', path: collection, body });
}

async function confirm(context: VolumeContext, conversion: Conversion, yes: boolean): Promise<boolean> {
  const { client, terminal, world } = context;
  const { name, uid } = conversion.metadata;
  const { plan } = await terminalSteps(terminal, world.clock).run(`${name} has measured its volumes`, (progress) =>
    endOf(context, conversion, 'Planning', progress),
  );
  let isConfirmed = false;
  try {
    isConfirmed = await confirmed(terminal, planText(conversion, plan as ConversionPlan), yes);
  } finally {
    if (!isConfirmed) await remove(context, conversion);
  }
  if (!isConfirmed) return false;
  const body = { metadata: { uid }, spec: { confirmed: true } };
  await client.json({
    method: 'PATCH',
    path: `${collection}/${name}`,
    contentType: 'application/merge-patch+json',
    body,
  });
  return true;
}

function planText({ metadata: { name }, spec }: Conversion, plan: ConversionPlan): string {
  const { dataBytes, downtimeSeconds, files, freeBytes, neededBytes, source, target } = plan;
  if (spec.action === 'RemoveOldData')
    return `The volumes of ${name} stay in ${source}. The old data in ${target} is given up, so they can no longer return there.`;
  const space = {
    UseLoopFile: `${formatBytes(neededBytes)} of the ${formatBytes(freeBytes)} that are free, in addition to the old data`,
    UseDisk: `${formatBytes(neededBytes)} of the disk's ${formatBytes(freeBytes)}; the disk is formatted`,
    Return: 'the old data there is replaced with the present data',
  }[spec.action];
  return [
    `The volumes of ${name} move from ${source} to ${target}.`,
    `  Data:      ${formatBytes(dataBytes)} in ${files} files and directories`,
    `  Space:     ${space}`,
    `  Downtime:  about ${formatDuration(downtimeSeconds * 1_000)} for the services with volumes, plus the time in which they stop and start`,
    'The present data stays until these services are healthy again.',
  ].join('\n');
}

async function follow(context: VolumeContext, conversion: Conversion): Promise<void> {
  const { terminal, world } = context;
  const steps = terminalSteps(terminal, world.clock);
  const { name } = conversion.metadata;
  terminal.line('The conversion continues if you interrupt this command.');
  let status = await endOf(context, conversion, 'Planned', () => undefined);
  for (let { phase } = status; phase !== undefined && phase !== 'Completed'; { phase } = status) {
    const current = phase;
    status = await steps.run(stepTitles[current] ?? current, (progress) =>
      endOf(context, conversion, current, progress),
    );
  }
  const place = conversion.spec.action === 'RemoveOldData' ? status.plan?.source : status.plan?.target;
  const where = conversion.spec.action === 'Return' ? 'have returned' : `are in ${place}`;
  terminal.line(`The volumes of ${name} ${where}, and ${status.message}.`);
}

/** Resolves with the first status after the phase. Rejects if the conversion fails, or waits for its user. */
async function endOf(
  context: VolumeContext,
  { metadata: { name, uid } }: Conversion,
  phase: ConversionPhase,
  progress: (note: string) => void,
): Promise<StorageConversionStatus> {
  for (; ; await context.world.timers.sleep(pollMs)) {
    const current = await readConversion(context, name);
    if (current?.metadata.uid !== uid) throw new Error(`the conversion of ${name} was cancelled`);
    const { status = {} } = current;
    const isStalled = status.conditions?.some((each) => each.type === 'ServicesHealthy' && each.status === 'False');
    const hasEnded = status.phase !== phase && status.phase !== undefined && status.phase !== 'Planning';
    progress(hasEnded || isStalled ? '' : (status.message ?? ''));
    if (status.phase === 'Failed' || isStalled) throw new Error(status.message);
    if (hasEnded) return status;
  }
}
