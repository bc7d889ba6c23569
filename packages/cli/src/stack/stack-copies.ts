// The commands that open, select and delete the copies of a stack.

import { copyDataExpiryMs, copyNamespace, isLastingCopy, type StackCopy } from '@berth/api/stack';
import {
  type CopyOptions,
  createCopy,
  hasNamespace,
  missingStack,
  partsAt,
  removeCopy,
  stackCommandLine,
  stackCopies,
  stackCopyPath,
} from '@berth/stack';
import { localTime } from '../client/point-in-time.ts';
import { confirmed } from '../terminal/confirmation.ts';
import { showingPresentVolumes } from '../volume/volume-names.ts';
import { followCopy, reportVerdict } from './copy-display.ts';
import { deployedServices } from './deployed-services.ts';
import { namespaceOf, type StackContext } from './stack-context.ts';

/** The name that a user types. The object of a preview begins with its stack. */
export function shownCopyName({ metadata: { name = '' }, spec }: StackCopy): string {
  return spec.preview === undefined ? name : name.slice(spec.stack.length + 1);
}

async function copyNamed(context: StackContext, name: string): Promise<StackCopy> {
  const all = await stackCopies(context);
  const copy = all.find((each) => each.metadata.name === name || shownCopyName(each) === name);
  if (copy !== undefined) return copy;
  const kept = all.filter((each) => copyDataExpiryMs(each) > context.world.clock.wallMs()).map(shownCopyName);
  throw new Error(
    kept.length > 0
      ? `--copy: expected ${kept.join(' or ')}, got ${name}`
      : `--copy: the stack ${context.stack} has no copy. "${stackCommandLine('rehearse', context)} --keep" keeps one that fails`,
  );
}

/** The context in which a command acts on the copy instead of its source. */
export async function inCopy(context: StackContext, name: string): Promise<StackContext> {
  const copy = await copyNamed(context, name);
  const own = { ...context, namespace: copyNamespace(copy), isCopy: true };
  if (await hasNamespace(own).catch(() => false)) return own;
  throw new Error(
    isLastingCopy(copy)
      ? `the copy ${name} has no services and no data: ${copy.status?.message ?? 'it is being made, or its node has stopped it for lack of memory or space'}`
      : `the copy ${name} no longer has its services and data. Only the last failed copy with --keep keeps them`,
  );
}

/** `berth stack rm --copy`. */
export async function deleteCopy(context: StackContext, name: string): Promise<number> {
  await removeCopy(context, await copyNamed(context, name));
  context.terminal.line(`the copy ${name} is deleted; the stack ${context.stack} is unchanged`);
  return 0;
}

/** Creates a copy without a plan, under a new name. */
export async function startCopy(context: StackContext, options: CopyOptions): Promise<StackCopy> {
  const name = `${context.stack}-${context.world.random.uuid().slice(0, 6)}`;
  // A request may arrive twice.
  return (
    (await createCopy(context, name, options)) ?? (await context.client.json({ path: stackCopyPath(context, name) }))
  );
}

interface OpenFlags {
  readonly at?: number;
  readonly backup?: string;
  readonly target?: string;
  readonly before?: number;
  readonly setAside?: boolean;
  readonly timeout: number;
}

/** `berth stack open`. */
export async function openPast(given: StackContext, flags: OpenFlags): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { stack, terminal } = context;
  const { at, backup, before, setAside, target, timeout } = flags;
  if ([backup ?? at, before, setAside].filter((each) => each !== undefined).length !== 1)
    throw new Error('expected exactly one of --at TIME, --backup NAME, --before RELEASE and --set-aside');
  if (target !== undefined && backup === undefined) throw new Error('--target belongs to --backup');
  if (!(await hasNamespace(context))) throw missingStack(context);
  // The leader chooses again. This gives a refusal at once, and in local time.
  if (at !== undefined && backup === undefined)
    await showingPresentVolumes(context, context.namespace, () => partsAt(context, { atMs: at, format: localTime }));
  const data = {
    ...(at !== undefined && { at: new Date(at).toISOString() }),
    ...(backup && { backup }),
    ...(target && { target }),
    ...(before !== undefined && { beforeRelease: before }),
    ...(setAside && { setAside }),
  };
  const first = await startCopy(context, { purpose: 'Inspection', data, timeoutSeconds: Math.ceil(timeout) });
  const { name } = first.metadata;
  const moment =
    (at !== undefined && `the data of ${localTime(at)}`) ||
    (backup && `the backup ${backup}`) ||
    (before ? `the data from before release ${before}` : 'the data that was set aside');
  terminal.line(`Opening ${moment} in ${name}, a sealed copy of ${stack}`);
  const copy = await followCopy(context, first, 'The copy is deleted.');
  const code = await reportVerdict(context, copy, {
    Failed: 'The copy does not run',
    Inconclusive: 'Nothing was opened',
  });
  if (copy?.status?.phase === 'Inconclusive') await removeCopy(context, copy);
  if (copy === undefined || copy.status?.phase === 'Inconclusive') return code;
  const line = (command: string, rest = ''): string => `  ${stackCommandLine(command, context)} --copy ${name}${rest}`;
  terminal.line(`The copy stays for a day, and ${stack} is unchanged. These commands use it and delete it:`);
  for (const each of [
    line('exec', ' SERVICE COMMAND'),
    line('port-forward', ' SERVICE PORT'),
    line('logs'),
    line('rm'),
  ])
    terminal.line(each);
  return code;
}

interface RefillFlags {
  readonly from: string;
  readonly fromNamespace?: string;
  readonly timeout: number;
  readonly yes: boolean;
}

/** `berth stack refill`. The cluster finishes it if the command is interrupted. */
export async function refillStack(given: StackContext, flags: RefillFlags): Promise<number> {
  const client = given.client.withRetries(given.world);
  const { namespace, stack, terminal } = given;
  const source = {
    ...given,
    client,
    stack: flags.from,
    namespace: await namespaceOf(given.client, flags.from, flags.fromNamespace),
  };
  if (source.namespace === namespace)
    throw new Error(`--from: expected a stack in another namespace than ${namespace}, got ${flags.from}`);
  await Promise.all([deployedServices({ ...given, client }), deployedServices(source)]);
  const warning = `The data of ${stack} is replaced with a prepared copy of the data of ${source.stack}, and the services of ${stack} restart.`;
  if (!(await confirmed(terminal, warning, flags.yes))) return 1;
  const first = await startCopy(source, {
    purpose: 'Refill',
    refill: { namespace, stack },
    timeoutSeconds: Math.ceil(flags.timeout),
  });
  terminal.line(`Preparing the data in ${first.metadata.name}, a sealed copy of ${source.stack}`);
  const copy = await followCopy(source, first);
  const words = copy?.status?.release ? 'The refill has failed' : `The data of ${stack} is unchanged`;
  const code = await reportVerdict(source, copy, { Failed: words, Inconclusive: words });
  if (code === 0)
    terminal.line(
      `${stack} has the prepared data of ${source.stack}. "${stackCommandLine('open', given)} --set-aside" opens its earlier data.`,
    );
  return code;
}
