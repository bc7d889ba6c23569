// `berth stack updates`: notices, rehearses and deploys the new images of a stack's tags.

import { given } from '@berth/api';
import type { ImageUpdate, ImageWatch, ImageWatchSpec, StackCopy } from '@berth/api/stack';
import { found } from '@berth/client';
import {
  havePassed,
  imageWatchOf,
  imageWatchPath,
  notPrepared,
  planUpdates,
  pullUpdates,
  servedRelease,
  settledRelease,
  stackCommandLine,
  stackCopyPath,
  templatesHash,
  watchedImages,
  withServing,
} from '@berth/stack';
import { save } from '../client/saved-object.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { continuedText } from '../terminal/plain-text.ts';
import { followCopy } from './copy-display.ts';
import { deployedServices } from './deployed-services.ts';
import { knownNodes, localProgram } from './local-plan.ts';
import { rehearseRelease } from './rehearsal.ts';
import { release } from './release.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';

const pollMs = 250;

async function saveWatch(context: StackContext, { author: _author, ...spec }: ImageWatchSpec): Promise<void> {
  const { client, stack } = context;
  await save(client, imageWatchPath(context), {
    apiVersion: 'berth.dev/v1',
    kind: 'ImageWatch',
    metadata: { name: stack },
    spec,
  });
}

/** Throws unless the stack pulls a tag for each of the services, or for any if none is named. */
async function imagesOf(context: StackContext, services: readonly string[]): Promise<readonly string[]> {
  await deployedServices(context);
  const served = await servedRelease(context);
  if (served === undefined) throw new Error(`no release of ${context.stack} has served yet. Deploy it first`);
  const expected = 'whose image a registry has under a tag. Built, loaded and pinned images get no updates';
  const unknown = services.find((name) => watchedImages(served, { services: [name] }).length === 0);
  if (unknown !== undefined) throw new Error(`${context.stack} has no running service ${unknown} ${expected}`);
  const images = watchedImages(served, { services }).map(({ image }) => image);
  if (images.length === 0) throw new Error(`${context.stack} has no service ${expected}`);
  return images;
}

export async function watchImages(
  context: StackContext,
  services: readonly string[],
  {
    acceptLoss,
    deployBetween,
    timeZone,
  }: { readonly acceptLoss?: readonly string[]; readonly deployBetween?: string; readonly timeZone?: string },
): Promise<number> {
  const [, start, end] =
    /^(\d\d?:\d\d)-(\d\d?:\d\d)$/.exec(deployBetween ?? '')?.map((each) => each.padStart(5, '0')) ?? [];
  if (deployBetween !== undefined && start === undefined)
    throw new Error(`--deploy-between: expected two times such as 02:00-04:00, got ${JSON.stringify(deployBetween)}`);
  if (timeZone !== undefined && start === undefined) throw new Error('--time-zone needs --deploy-between');
  const [images, present] = await Promise.all([imagesOf(context, services), imageWatchOf(context)]);
  const window = start && end ? { start, end, ...(timeZone && { timeZone }) } : undefined;
  await saveWatch(context, given({ services, window, acceptedLosses: acceptLoss, checkId: present?.spec.checkId }));
  context.terminal.line(`Berth checks ${images.join(', ')} once a day, and rehearses each new image.`);
  context.terminal.line(
    window
      ? `One that passes is deployed from ${start} to ${end} ${timeZone ?? 'UTC'}.`
      : `"berth status" and the notifications then give the verdict, and "${stackCommandLine('updates deploy', context)}" deploys one that has passed.`,
  );
  return 0;
}

/** The object stays, because it has the rejected images. */
export async function stopWatching(context: StackContext): Promise<number> {
  const watch = await imageWatchOf(context);
  if (watch !== undefined) await saveWatch(context, { ...watch.spec, suspend: true });
  context.terminal.line(`the images of ${context.stack} are not watched`);
  return 0;
}

/** Exit code 1 if an update has failed, and 6 if a tag could not be checked or an update has no verdict. */
export async function checkImages(own: StackContext): Promise<number> {
  const context = { ...own, client: own.client.withRetries(own.world) };
  const { terminal, world } = context;
  const { spec = { suspend: true } } = (await imageWatchOf(context)) ?? {};
  await imagesOf(context, []);
  const checkId = world.random.uuid();
  await saveWatch(context, { ...spec, checkId });
  for (const followed = new Set<string>(); ; await world.timers.sleep(pollMs)) {
    const watch = await context.client.json<ImageWatch>({ path: imageWatchPath(context) });
    const { checkId: last, error, updates = [] } = watch.status ?? {};
    const open = updates.find(({ state }) => state === 'Rehearsing') ?? updates.find(({ state }) => state === 'Found');
    if (last === watch.spec.checkId && open === undefined) {
      printWatch(context, watch);
      if (updates.some(({ state }) => state === 'Failed')) return exitCodes.failed;
      return error !== undefined || updates.some(({ state }) => state === 'Inconclusive') ? exitCodes.notRehearsed : 0;
    }
    terminal.status(open === undefined ? 'asking the registries' : `preparing the rehearsal of ${open.image}`);
    if (open?.operation === undefined || followed.has(open.operation)) continue;
    followed.add(open.operation);
    const tried = updates.filter(({ state }) => state === 'Rehearsing' || state === 'Passed').map(({ image }) => image);
    terminal.line(
      `Rehearsing the new image${tried.length > 1 ? 's' : ''} of ${tried.join(', ')} on ${open.operation}, a sealed copy of ${context.stack} and its data`,
    );
    const copy = await found<StackCopy>(context.client, stackCopyPath(context, open.operation));
    if (copy !== undefined) await followCopy(context, copy);
  }
}

export async function showUpdates(context: StackContext, { output }: OutputFlags): Promise<number> {
  const [watch] = await Promise.all([imageWatchOf(context), deployedServices(context)]);
  if (output === 'json') printJson(context.terminal, { items: watch?.status?.updates ?? [] });
  else printWatch(context, watch ?? { spec: { suspend: true } });
  return 0;
}

const stateTexts: Readonly<Record<ImageUpdate['state'], string>> = {
  Found: 'waits for its rehearsal',
  Rehearsing: 'is being rehearsed',
  Passed: 'has passed its rehearsal',
  Failed: 'is rejected',
  Inconclusive: 'has no verdict',
  Deploying: 'is being deployed',
};

function printWatch(context: StackContext, { spec, status = {} }: Pick<ImageWatch, 'spec' | 'status'>): void {
  const { stack, terminal } = context;
  const { checkedAt, error, images = [], updates = [] } = status;
  const current = images.filter((image) => !updates.some((each) => each.image === image));
  if (current.length > 0) terminal.line(`${current.join(', ')}: up to date at ${checkedAt}`);
  for (const { digest, image, message, state } of updates)
    terminal.line(
      continuedText(
        `${image}: the new image ${digest.slice(0, 19)} ${stateTexts[state]}${message ? `: ${message}` : ''}`,
      ),
    );
  if (error !== undefined) terminal.error(continuedText(`Not checked: ${error}`));
  const { suspend, window } = spec;
  if (updates.some(({ state }) => state === 'Passed'))
    terminal.line(`"${stackCommandLine('updates deploy', context)}" deploys what has passed.`);
  if (suspend)
    terminal.line(
      `The images of ${stack} are not watched. "${stackCommandLine('updates watch', context)}" checks them once a day.`,
    );
  else if (window)
    terminal.line(`A passed update is deployed from ${window.start} to ${window.end} ${window.timeZone ?? 'UTC'}.`);
  else if (checkedAt === undefined) terminal.line('The first check has not ended yet.');
}

/** Deploys exactly the digests that have passed. They are rehearsed again unless this very release was. */
export async function deployUpdates(own: StackContext, options: WaitOptions): Promise<number> {
  const context = { ...own, client: own.client.withRetries(own.world) };
  return await release(own, options, async () => {
    const [watch, served] = await Promise.all([imageWatchOf(context), settledRelease(context)]);
    if (typeof served === 'string') throw notPrepared([served]);
    const { updates = [] } = withServing(watch?.status ?? {}, watchedImages(served, {}));
    const passed = updates.filter(({ state }) => state === 'Passed');
    const [first] = passed;
    if (first === undefined)
      throw notPrepared([
        `no update has passed a rehearsal. "${stackCommandLine('updates check', context)}" looks for one`,
      ]);
    const nodes = (await knownNodes(context)) ?? [];
    const access = { nodes, program: localProgram(context, nodes) };
    const planned = await planUpdates(context, served, access, passed);
    for (const update of passed) context.terminal.line(`Updating ${update.image} to ${update.digest}`);
    const rehearsal = havePassed(passed, served.number, templatesHash(planned.plan))
      ? { copy: first.operation ?? '' }
      : await rehearseRelease(context, planned, { ...options, deploys: false });
    if (typeof rehearsal === 'number') return rehearsal;
    context.terminal.status('pulling the images');
    await pullUpdates(context, access, passed);
    return { ...planned, details: { ...planned.details, rehearsal } };
  });
}
