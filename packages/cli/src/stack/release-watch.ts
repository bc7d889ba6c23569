// Follows a release that the cluster carries out. Nothing here changes it, except `cancelRelease`.

import { releaseTitle } from '@berth/api/health';
import { currentRelease, isReleaseFinished, type StackRelease } from '@berth/api/stack';
import { found } from '@berth/client';
import { activityOf, releaseObjects, stackReleasePath } from '@berth/stack';
import { isTransient } from '../client/api-client.ts';
import { lines } from '../client/lines.ts';
import { ReleaseDisplay, type WatchResult } from './release-display.ts';
import { reportRelease } from './release-report.ts';
import { exitCodes, type WaitOptions } from './rollout-report.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';

const pollMs = 500;
/** A connection can fail silently, so a watch is renewed after this time. */
const watchSeconds = 5;

/** It tolerates server restarts and leader changes. Ctrl-C ends only this command. */
export async function watchRelease(
  context: StackContext,
  first: StackRelease,
  options: WaitOptions,
): Promise<WatchResult> {
  const { client, terminal, world } = context;
  const onInterrupt = (): void => {
    terminal.status('');
    terminal.error(
      `\nThe cluster continues the release. To watch it again, run "${stackCommandLine('watch', context)}". To end it, run "${stackCommandLine('cancel', context)}"`,
    );
    process.exit(130);
  };
  using cleanup = new DisposableStack();
  process.once('SIGINT', onInterrupt);
  cleanup.defer(() => void process.off('SIGINT', onInterrupt));
  const display = new ReleaseDisplay(context, options);
  const { name, uid } = first.metadata;
  let [release, problem]: [StackRelease, string | undefined] = [first, undefined];
  for (;;) {
    const result = await display.show(release.status ?? {}, problem);
    if (result !== undefined) return result;
    let isWatched = false;
    for await (release of changesOf(context, release, display.leftMs)) {
      isWatched = true;
      const ended = await display.show(release.status ?? {});
      if (ended !== undefined) return ended;
    }
    if (!isWatched) await world.timers.sleep(pollMs);
    try {
      const stored = await found<StackRelease>(client, stackReleasePath(context, name));
      if (stored === undefined || stored.metadata.uid !== uid)
        throw new Error(`stackrelease/${name} was deleted, which has ended the release where it was`);
      [release, problem] = [stored, undefined];
    } catch (error) {
      if (!isTransient(error)) throw error;
      problem = `${error.message}; retrying`;
    }
  }
}

/** The later versions of the object, for a short time. The next read reports a lasting failure. */
async function* changesOf(
  context: StackContext,
  { metadata }: StackRelease,
  leftMs: number,
): AsyncGenerator<StackRelease> {
  const closed = new AbortController();
  const limitMs = Math.min(leftMs > 0 ? leftMs : Infinity, watchSeconds * 1_000);
  const query = {
    watch: true,
    fieldSelector: `metadata.name=${metadata.name}`,
    resourceVersion: metadata.resourceVersion,
  };
  using _limit = context.world.timers.after(limitMs, () => closed.abort());
  try {
    const stream = await context.client.open({ path: stackReleasePath(context), query, signal: closed.signal });
    for await (const line of lines(stream)) {
      const { object, type } = JSON.parse(line) as { readonly type: string; readonly object: StackRelease };
      if (type !== 'MODIFIED') return;
      yield object;
    }
  } catch {
    // The command polls instead.
  } finally {
    closed.abort();
  }
}

async function lastRelease(context: StackContext): Promise<StackRelease> {
  const all = await releaseObjects({ ...context, client: context.client.withRetries(context.world) });
  if (all === undefined)
    throw new Error(`you may not list stackreleases.berth.dev in the namespace ${context.namespace}`);
  const active = all.find((each) => each.status?.phase !== undefined && !isReleaseFinished(each));
  const release = active ?? currentRelease(all);
  if (release === undefined)
    throw new Error(
      `the cluster has carried out no release of the stack ${context.stack} in the namespace ${context.namespace}`,
    );
  return release;
}

/** `berth stack watch`: follows the active release, or reports the last one, with the exit code of its deploy. */
export async function watchStack(
  context: StackContext,
  { timeoutSeconds }: Omit<WaitOptions, 'wait'>,
): Promise<number> {
  const release = await lastRelease(context);
  const options = { wait: true, timeoutSeconds };
  context.terminal.line(isReleaseFinished(release) ? `${releaseTitle(release)} has ended` : activityOf(release));
  return await reportRelease(context, await watchRelease(context, release, options), options);
}

/** `berth stack cancel`: ends the active release, and waits for that. */
export async function cancelRelease(
  context: StackContext,
  { timeoutSeconds }: Omit<WaitOptions, 'wait'>,
): Promise<number> {
  const { client, terminal, world } = context;
  let release = await lastRelease(context);
  const path = stackReleasePath(context, release.metadata.name);
  if (!isReleaseFinished(release)) {
    terminal.line(`cancelling: ${activityOf(release)}`);
    const body = { metadata: { uid: release.metadata.uid }, spec: { cancel: true } };
    await client.withRetries(world).json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
  }
  const printed = release.status?.output?.length ?? 0;
  for (const endMs = world.clock.monotonicMs() + timeoutSeconds * 1_000; !isReleaseFinished(release);) {
    if (world.clock.monotonicMs() > endMs) {
      terminal.error(`berth: ${activityOf(release)} after ${timeoutSeconds} s, and ends as soon as it safely can`);
      return exitCodes.timedOut;
    }
    await world.timers.sleep(pollMs);
    release = await client.withRetries(world).json({ path });
  }
  const { output = [], phase, release: number } = release.status ?? {};
  for (const { isWarning, text } of output.slice(printed)) (isWarning ? terminal.error : terminal.line)(text);
  if (phase !== 'Cancelled') terminal.line(`nothing was cancelled: ${releaseTitle(release)} has ended as ${phase}`);
  else if (number === undefined) terminal.line('the release was cancelled before its first change');
  else
    terminal.line(
      `release ${number} was cancelled. The services that it has updated stay updated, until you deploy again or run "${stackCommandLine('rollback', context)}"`,
    );
  return exitCodes.ready;
}
