import { localVolumeLocation, lossSinceText, type PersistentVolume, type Pod, podClaims } from '@berth/api';
import { isPinClaim } from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import { stacksOfClaim } from '@berth/api/health';
import {
  copyNamespacePrefix,
  isMoveFinished,
  type StackMove,
  type StackMoveSpec,
  type StackMoveVolume,
  stackLabel,
} from '@berth/api/stack';
import { confirmed } from '../terminal/confirmation.ts';
import { formatTable } from '../terminal/table.ts';
import { ifStatus, itemsOf } from '../volume/volume-access.ts';
import { listClaims } from '../volume/volume-names.ts';
import { deployedServices } from './deployed-services.ts';
import { awaitHosts } from './host-report.ts';
import { movesPath, removeMove, stackMoves } from './move-records.ts';
import type { StackContext } from './stack-context.ts';

export interface StackFailoverFlags {
  readonly from?: string;
  readonly force?: boolean;
  readonly yes?: boolean;
}

export interface StackMoveFlags {
  readonly to?: string;
  readonly cancel?: boolean;
}

type ClusterContext = Omit<StackContext, 'namespace' | 'stack'>;

interface Operation {
  readonly context: StackContext;
  readonly move: StackMove;
}

const pollMs = 300;
/** Without a terminal, the amount that a copy has reached is printed at most this often. */
const progressLineMs = 10_000;

/** `berth stack failover`. */
export async function failOverStack(context: StackContext, flags: StackFailoverFlags): Promise<number> {
  await deployedServices(context);
  return await failOver(context, [await plannedFailover(context, flags)], flags);
}

/** `berth node failover`: one question, and one operation for each stack. */
export async function failOverNode(context: ClusterContext, node: string, flags: StackFailoverFlags): Promise<number> {
  const { client, terminal } = context;
  const volumes = await itemsOf<PersistentVolume>(client, '/api/v1/persistentvolumes').catch(ifStatus(403));
  if (volumes === undefined)
    throw new Error(
      'only an administrator can fail over a node: run "berth stack failover STACK" for each of your stacks',
    );
  const names = new Set(
    volumes.flatMap((each) => (localVolumeLocation(each)?.nodeName === node ? each.metadata.name : [])),
  );
  const claims = (await listClaims(client, undefined)).filter(({ spec }) => names.has(spec?.volumeName ?? ''));
  const stacks = new Map<string, StackContext>();
  const pods = await itemsOf<Pod>(client, `/api/v1/pods?labelSelector=${stackLabel}`);
  for (const claim of claims) {
    const { name, namespace = '' } = claim.metadata;
    const own = stacksOfClaim(claim, pods);
    // A copy of a stack is not worth a failover, and its claims have no standby copies.
    if (namespace.startsWith(copyNamespacePrefix) && !own.includes(namespace)) continue;
    // The conversion of a directory leaves an unused claim without data.
    if (
      isPinClaim(claim) &&
      !pods.some((pod) => pod.metadata.namespace === namespace && podClaims(pod).some((each) => each.name === name))
    )
      continue;
    for (const stack of own) stacks.set(`${namespace}/${stack}`, { ...context, namespace, stack });
    if (own.length === 0)
      terminal.error(
        `Warning: claim ${namespace}/${name} belongs to no stack, and needs "berth volume failover ${name} --from ${node} -n ${namespace}"`,
      );
  }
  if (stacks.size === 0)
    throw new Error(`no stack has data on a node named ${node}; "berth volume list" shows where the data is`);
  const plans = await Promise.all([...stacks.values()].map((each) => plannedFailover(each, { ...flags, from: node })));
  return await failOver(context, plans, flags);
}

/** `berth stack move`. */
export async function moveStack(context: StackContext, { cancel = false, to }: StackMoveFlags): Promise<number> {
  const { stack, terminal } = context;
  if (cancel === (to !== undefined)) throw new Error('pass either --to NODE or --cancel');
  await deployedServices(context);
  const active = (await stackMoves(context)).findLast(
    (each) => each.spec.mode === 'Move' && each.spec.confirmed && !isMoveFinished(each),
  );
  if (to === undefined) return await cancelMove(context, active);
  // A repeated command follows the move of an interrupted one.
  const plan =
    active?.spec.node === to ? { context, move: active } : await planned(context, { mode: 'Move', node: to });
  const { message, phase, volumes = [] } = plan.move.status ?? {};
  if (phase === 'Refused' || volumes.length === 0) {
    await discard(plan);
    if (phase === 'Refused') throw new Error(`nothing was changed: ${message}`);
    terminal.line(`all volumes of ${stack} are already on node ${to}`);
    return 0;
  }
  terminal.line(`Moving ${volumes.map(({ from, name }) => `${name} (${from})`).join(', ')} to node ${to}.`);
  terminal.line(
    `The services run during the copy. Then they stop once, while the last changes are copied and compared. To stop the move, run ${commandOf(context, 'move', '--cancel')}.`,
  );
  return (await carriedOut(plan)).isServing ? 0 : 1;
}

async function cancelMove(context: StackContext, move: StackMove | undefined): Promise<number> {
  const { stack, terminal } = context;
  if (move === undefined) throw new Error(`the stack ${stack} is not moving`);
  await patch({ context, move }, { cancelled: true });
  const { status } = await until(
    { context, move },
    (each) => isMoveFinished(each) || each.status?.phase === 'Starting',
  );
  if (status?.switchedAt !== undefined) throw new Error(`the volumes have already moved to node ${status.node}`);
  if (status?.reason === 'Superseded') throw new Error(status.message);
  terminal.line(`the move of ${stack} was cancelled, and its volumes stay where they were`);
  return 0;
}

function plannedFailover(context: StackContext, { force, from }: StackFailoverFlags): Promise<Operation> {
  return planned(context, { mode: 'Failover', ...(from !== undefined && { node: from }), ...(force && { force }) });
}

async function planned(context: StackContext, request: Omit<StackMoveSpec, 'stack'>): Promise<Operation> {
  const { client, stack } = context;
  const metadata = { generateName: `${stack}-${request.mode.toLowerCase()}-`, labels: { [stackLabel]: stack } };
  const body = { apiVersion: 'berth.dev/v1', kind: 'StackMove', metadata, spec: { ...request, stack } };
  const move = await client.json<StackMove>({ method: 'POST', path: movesPath(context), body }).catch(ifStatus(404));
  if (move === undefined)
    throw new Error('this command needs servers of 0.6.0 or later: use "berth volume failover" or "berth volume move"');
  return { context, move: await until({ context, move }, ({ status }) => status?.phase !== undefined) };
}

async function failOver(
  context: ClusterContext,
  plans: readonly Operation[],
  flags: StackFailoverFlags,
): Promise<number> {
  const { terminal } = context;
  for (const plan of plans) showPlan(plan);
  const possible = plans.filter(({ move }) => move.status?.phase === 'Planned');
  const { addresses = [], node } = possible[0]?.move.status ?? {};
  const warning = `Switch ${node} off before you continue. If it is only cut off, its services still accept writes, which are lost too.`;
  let isConfirmed = false;
  try {
    isConfirmed = possible.length > 0 && (await confirmed(terminal, warning, flags.yes === true));
  } finally {
    await Promise.all(plans.filter((plan) => !isConfirmed || !possible.includes(plan)).map(discard));
  }
  if (!isConfirmed) return 1;
  const results = await Promise.all(possible.map(carriedOut));
  const switched = results.filter(({ move }) => move.status?.volumes?.some((each) => each.switched || each.lostSince));
  const hosts = switched.flatMap((each) => each.hosts);
  if (hosts.length > 0)
    terminal.line(
      `Remove the DNS records of ${hosts.join(', ')} that point to ${node}${addresses.length > 0 ? ` (${addresses.join(', ')})` : ''}.`,
    );
  for (const each of switched)
    terminal.line(`When ${node} is back, ${commandOf(each.context, 'open', '--set-aside')} opens the lost writes.`);
  const down = plans.filter(({ context: own, move }) => {
    const result = results.find((each) => each.context === own);
    return result === undefined ? move.status?.volumes !== undefined : !result.isServing;
  });
  if (down.length > 0)
    terminal.error(`berth: not available again: ${down.map((each) => each.context.stack).join(', ')}`);
  return down.length > 0 ? 1 : 0;
}

function showPlan({ context, move: { status = {} } }: Operation): void {
  const { stack, terminal, world } = context;
  const { message, node, phase, volumes = [] } = status;
  const usable = volumes.filter(({ obstacle }) => obstacle === undefined);
  const rows = usable.map(({ copyTime = '', name, to = '' }) => [
    name,
    to,
    lossSinceText(copyTime, { spanMs: world.clock.wallMs() - (parseTime(copyTime) ?? 0), isLimit: false }),
  ]);
  if (rows.length > 0) {
    terminal.line(`The stack ${stack} fails over from node ${node}:`);
    for (const line of formatTable([['VOLUME', 'COPY ON', 'LOST'], ...rows])) terminal.line(line);
    if (new Set(usable.map(({ copyTime }) => copyTime)).size > 1)
      terminal.line('The copies are from different times, so a database can name a file that another volume lacks.');
  }
  for (const { name, predatesRestore, warning } of usable) {
    if (predatesRestore)
      terminal.error(`Warning: the copy of ${name} is older than the last restore, which is lost too`);
    if (warning !== undefined) terminal.error(`Warning: ${name}: ${warning}`);
  }
  const stuck = volumes.filter(({ obstacle }) => obstacle !== undefined);
  for (const { name, obstacle } of stuck) terminal.error(`Volume ${name} of ${stack} cannot fail over: ${obstacle}.`);
  if (stuck.length > 0) terminal.error(`The services that use ${stuck.map(({ name }) => name).join(', ')} stay down.`);
  for (const line of restoreAdvice(context, stuck)) terminal.error(line);
  if (phase === 'Refused') terminal.error(`berth: nothing was changed in ${stack}: ${message}`);
}

function restoreAdvice({ namespace }: StackContext, stuck: readonly StackMoveVolume[]): readonly string[] {
  const lost = stuck.filter(({ needsRestore }) => needsRestore);
  return [...Map.groupBy(lost, ({ backup }) => backup)].map(([backup, volumes]) => {
    const node = volumes[0]?.from;
    if (backup === undefined)
      return `Start ${node} again, and do not remove it: no backup of ${volumes.map(({ name }) => name).join(', ')} is known.`;
    // Without `--claim`, the restore would also replace the newer data of the volumes that have failed over.
    const claims = volumes.map(({ claim }) => ` --claim ${claim}`).join('');
    const restore = `"berth backup restore ${backup} -n ${namespace}${claims} --replace"`;
    return `Start ${node} again. If it is lost permanently, run "berth node remove ${node}" and ${restore}.`;
  });
}

interface Result extends Operation {
  readonly isServing: boolean;
  readonly hosts: readonly string[];
}

/** Confirms the plan, and shows the progress until the hosts answer. The cluster continues without this command. */
async function carriedOut(operation: Operation): Promise<Result> {
  const { context } = operation;
  const { stack, terminal, world } = context;
  await patch(operation, { confirmed: true });
  let printed = { text: '', atMs: 0 };
  const move = await until(operation, (each) => {
    if (isMoveFinished(each)) return true;
    const text = each.status?.message ?? printed.text;
    const atMs = world.clock.monotonicMs();
    const isSameStep = text.split(':')[0] === printed.text.split(':')[0];
    if (text !== printed.text && (!isSameStep || (!terminal.isInteractive && atMs - printed.atMs >= progressLineMs))) {
      terminal.line(`${stack}: ${text}`);
      printed = { text, atMs };
    } else if (text !== printed.text) terminal.status(`${stack}: ${text}`);
    return false;
  });
  const { message, phase, volumes = [] } = move.status ?? {};
  for (const { name, switched, to } of volumes) if (switched && to) terminal.line(`${stack}: ${name} is on node ${to}`);
  if (phase !== 'Succeeded') {
    terminal.error(`berth: ${stack}: ${message}; ${commandOf(context, 'ps')} shows the services`);
    return { context, move, isServing: false, hosts: [] };
  }
  terminal.line(`${stack}: all services are ready`);
  const { hosts, isDown } = await awaitHosts({ ...context, client: context.client.withRetries(world) });
  return { context, move, isServing: !isDown, hosts };
}

async function until({ context, move }: Operation, isDone: (move: StackMove) => boolean): Promise<StackMove> {
  const client = context.client.withRetries(context.world);
  for (;;) {
    const present = await client.json<StackMove>({ path: movesPath(context, move.metadata.name) });
    if (isDone(present)) return present;
    await context.world.timers.sleep(pollMs);
  }
}

async function patch({ context, move }: Operation, spec: Partial<StackMoveSpec>): Promise<void> {
  const path = movesPath(context, move.metadata.name);
  const request = { method: 'PATCH', path, contentType: 'application/merge-patch+json', body: { spec } } as const;
  if ((await context.client.withRetries(context.world).json(request).catch(ifStatus(404))) === undefined)
    throw new Error('nothing was changed, because the plan has expired: run the command again');
}

function discard({ context, move }: Operation): Promise<void> {
  return removeMove(context, move);
}

function commandOf({ namespace, stack }: StackContext, verb: string, ...flags: readonly string[]): string {
  return `"${['berth stack', verb, stack, ...flags, ...(namespace === stack ? [] : ['-n', namespace])].join(' ')}"`;
}
