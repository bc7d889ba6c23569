// `berth stack preview`: deploys the checkout onto a copy that has a URL.

import { checkDnsLabel, formatTime } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import {
  awaitsPlan,
  copyExpiryMs,
  copyNamespace,
  hasVerdict,
  type PreviewSpec,
  type StackCopy,
  tooManyPreviews,
} from '@berth/api/stack';
import { found } from '@berth/client';
import {
  checkPlan,
  createCopy,
  findingText,
  hasNamespace,
  hostsIn,
  isCovered,
  previewObstacle,
  previewVariables,
  type ReadStack,
  removeCopy,
  stackCommandLine,
  stackCopies,
  stackCopyPath,
  withOtherProfiles,
  withStoredPlan,
} from '@berth/stack';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { formatTable } from '../terminal/table.ts';
import { readCheckout } from './checkout-deploy.ts';
import { followCopy, reportVerdict } from './copy-display.ts';
import { planWithImages, sendDirectories } from './deploy.ts';
import { deployedServices } from './deployed-services.ts';
import type { BuildFlags } from './image-choice.ts';
import {
  type PreviewSettings,
  previewSettings,
  previewUser,
  storedPreviewSettings,
  storePreviewSettings,
} from './preview-settings.ts';
import { exitCodes } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';
import { shownCopyName } from './stack-copies.ts';
import type { ProjectFlags } from './stack-project.ts';

export interface PreviewFlags extends ProjectFlags, BuildFlags {
  readonly domain?: string;
  readonly fresh?: boolean;
  readonly realData?: boolean;
  readonly expires: number;
  readonly timeout: number;
  readonly registryAuth: boolean;
}

/** The name is followed by the first label of a further host, and both must fit into one label. */
const nameLengthMax = 40;
const lifetimeSecondsMax = 30 * 86_400;

const objectNameOf = ({ stack }: StackContext, name: string): string => `${stack}.${name}`;

/** The preview was removed while its images were built. */
class PreviewRemoved extends Error {}

export async function deployPreview(given: StackContext, name: string, flags: PreviewFlags): Promise<number> {
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { stack, terminal } = context;
  if (checkDnsLabel(name) !== undefined || name.length > nameLengthMax)
    throw new Error(
      `expected a name of at most ${nameLengthMax} lower-case letters, digits and hyphens, such as pr-12, got ${JSON.stringify(name)}`,
    );
  if (flags.expires < 1 || flags.expires > lifetimeSecondsMax)
    throw new Error(`--expires: expected 1s to 30d, got ${flags.expires} s`);
  await deployedServices(context);
  const settings = await previewSettings(context, flags.domain);
  const host = `${name}.${settings.domain}`;
  // The variables depend on the hosts in the files. The second reading prints the problems.
  const quiet = { ...context, terminal: { ...terminal, error: () => undefined } };
  const { shared = [] } = (await readCheckout(quiet, { ...flags, ...previewVariables([], host) })) ?? {};
  const read = await readCheckout(context, { ...flags, ...previewVariables(shared, host) });
  if (read === undefined) return exitCodes.failed;
  // A preview has no review, and its seal keeps these values in.
  for (const each of read.findings.filter(({ code }) => code === 'unstored-file'))
    terminal.error(`Warning: ${findingText(each)}`);
  if (isCovered(host, hostsIn(read.shared)))
    throw new Error(`${host} is a host of the stack itself. Choose another name, or another --domain`);
  const preview = {
    host,
    lifetimeSeconds: flags.expires,
    dataId: context.world.random.uuid(),
    ...(flags.realData && { realData: true }),
  };
  // A domain with a typo must not move the other previews, so it is remembered only when it has worked.
  const stored = await storePreviewSettings(context, {
    ...settings,
    domain: (await storedPreviewSettings(context))?.domain || settings.domain,
  });
  const reserved = await reserve(context, name, preview);
  let submitted: StackCopy | undefined;
  try {
    submitted = await submit({ ...context, checkout: read }, read, reserved, { ...flags, preview });
  } catch (error) {
    if (!(error instanceof PreviewRemoved)) throw error;
    terminal.error(`The preview ${name} was removed during its build, so nothing was deployed.`);
    return exitCodes.notRehearsed;
  } finally {
    if (submitted === undefined) await removeReservation(context, reserved);
  }
  if (submitted === undefined) return exitCodes.failed;
  terminal.line(`Deploying ${name} onto a sealed copy of ${stack} and its data`);
  const copy = await followCopy({ ...context, checkout: read }, submitted);
  if (copy === undefined) {
    terminal.error(`The preview ${name} was removed, or a later push has replaced this one.`);
    return exitCodes.notRehearsed;
  }
  const code = await reportVerdict({ ...context, checkout: read }, copy, {
    Failed: 'The preview has failed',
    Inconclusive: 'There is no preview',
  });
  if (code === 0 && stored.domain !== settings.domain) await storePreviewSettings(context, settings);
  if (code === 0) printAccess(context, copy, stored);
  else if (copy.status?.preview?.dataId === undefined) await removeCopy(context, copy);
  else
    terminal.error(
      `It keeps its data for the next push. "${stackCommandLine('logs', context)} --copy ${name}" shows its logs.`,
    );
  return code;
}

/** The object exists before the build, so that a removal during the build finds it. */
async function reserve(context: StackContext, name: string, preview: PreviewSpec): Promise<StackCopy> {
  const others = (await stackCopies(context)).filter(({ spec }) => spec.preview !== undefined);
  const own = others.find(({ metadata }) => metadata.name === objectNameOf(context, name));
  const excess = own
    ? undefined
    : tooManyPreviews(
        context.stack,
        others.map(({ metadata }) => metadata.name ?? ''),
      );
  if (excess !== undefined) throw new Error(excess);
  return (
    own ??
    (await createCopy(context, objectNameOf(context, name), { purpose: 'Preview', preview })) ??
    (await context.client.json({ path: stackCopyPath(context, objectNameOf(context, name)) }))
  );
}

/** Undefined if the reserved preview is gone, also if another one has its name now. */
async function presentState(context: StackContext, { metadata }: StackCopy): Promise<StackCopy | undefined> {
  const present = await found<StackCopy>(context.client, stackCopyPath(context, metadata.name));
  return present?.metadata.uid === metadata.uid ? present : undefined;
}

async function removeReservation(context: StackContext, reserved: StackCopy): Promise<void> {
  const present = await presentState(context, reserved);
  if (present !== undefined && awaitsPlan(present)) await removeCopy(context, present);
}

async function submit(
  context: StackContext,
  read: ReadStack,
  reserved: StackCopy,
  flags: PreviewFlags & { readonly preview: PreviewSpec },
): Promise<StackCopy | undefined> {
  const timeoutSeconds = Math.ceil(flags.timeout);
  const beforeSending = async (): Promise<void> => {
    if ((await presentState(context, reserved)) === undefined) throw new PreviewRemoved();
  };
  const plan = await planWithImages(context, await withOtherProfiles(context, read), {
    ...flags,
    timeoutSeconds,
    beforeSending,
  });
  if (plan === undefined) return undefined;
  const obstacle = previewObstacle({ plan }, [flags.preview.host]);
  if (obstacle !== undefined) throw new Error(obstacle);
  const checked = await checkPlan(context, plan);
  await beforeSending();
  await sendDirectories(context, plan);
  const result = await withStoredPlan(context, { ...checked, wait: true }, async (fields) => {
    // The leader may write the status between the read and the write.
    for (
      let present = await presentState(context, reserved);
      present;
      present = await presentState(context, reserved)
    ) {
      // Data that was taken as it is has passed no preparing service.
      const isFresh = flags.fresh || (present.spec.preview?.realData && !flags.realData);
      const dataId = isFresh ? flags.preview.dataId : (present.spec.preview?.dataId ?? '');
      const spec = {
        stack: context.stack,
        purpose: 'Preview',
        ...fields,
        timeoutSeconds,
        preview: { ...flags.preview, dataId },
      };
      const request = {
        method: 'PUT',
        path: stackCopyPath(context, present.metadata.name),
        body: { ...present, spec },
      } as const;
      const written = await context.client.json<StackCopy>(request).catch((error: unknown) => {
        if (!(error instanceof ApiFailure && [404, 409].includes(error.code))) throw error;
      });
      if (written) return written;
    }
    return '';
  });
  if (typeof result === 'string') throw result === '' ? new PreviewRemoved() : new Error(result);
  return result;
}

function printAccess(context: StackContext, copy: StackCopy, { password }: PreviewSettings): void {
  const { terminal } = context;
  const [url, ...others] = copy.status?.preview?.urls ?? [];
  const end = `until ${formatTime(copyExpiryMs(copy))}`;
  terminal.line(`${shownCopyName(copy)} ${url ? `is at ${url}` : 'runs'} ${end}`);
  for (const each of others) terminal.line(`It also serves ${each}`);
  // The log of a pipeline has more readers than the preview should.
  if (url !== undefined)
    terminal.line(
      `The user is ${previewUser}, and ${terminal.isInteractive ? `the password is ${password}` : `"${stackCommandLine('previews', context)} --password" prints the password`}`,
    );
}

/** `berth stack preview --rm`. A pull request may be closed without a preview, so that is no error. */
export async function removePreview(context: StackContext, name: string): Promise<number> {
  const copy = await found<StackCopy>(
    context.client,
    stackCopyPath(context, objectNameOf(context, encodeURIComponent(name))),
  );
  await (copy === undefined ? deployedServices(context) : removeCopy(context, copy));
  context.terminal.line(
    copy ? `the preview ${name} is deleted with its data` : `${context.stack} has no preview ${name}`,
  );
  return 0;
}

/** `berth stack previews`. */
export async function listPreviews(
  context: StackContext,
  flags: OutputFlags & { readonly password?: boolean },
): Promise<number> {
  const { stack, terminal } = context;
  if (flags.password) {
    const settings = await storedPreviewSettings(context);
    if (settings === undefined)
      throw new Error(`${stack} has no password for previews yet. Its first preview creates one`);
    terminal.line(settings.password);
    return 0;
  }
  const previews = (await stackCopies(context)).filter(({ spec }) => spec.preview !== undefined);
  if (previews.length === 0) await deployedServices(context);
  const items = await Promise.all(
    previews.map(async (copy) => {
      const hasData = await hasNamespace({ ...context, namespace: copyNamespace(copy) }).catch(() => false);
      const verdict = hasData ? (copy.status?.phase === 'Passed' ? 'serving' : 'failed') : 'stopped';
      const state = awaitsPlan(copy) ? 'building' : hasVerdict(copy) ? verdict : 'deploying';
      const urls = (hasData && copy.status?.preview?.urls) || [];
      return {
        name: shownCopyName(copy),
        state,
        urls,
        user: copy.spec.author?.user,
        expiresAt: formatTime(copyExpiryMs(copy)),
      };
    }),
  );
  const rows = items.map(({ expiresAt, name, state, urls, user = '-' }) => [
    name,
    state,
    urls[0] ?? '-',
    user,
    expiresAt,
  ]);
  if (flags.output === 'json') printJson(terminal, { items });
  else if (items.length === 0) terminal.error(`${stack} has no previews`);
  else for (const line of formatTable([['NAME', 'STATE', 'URL', 'USER', 'EXPIRES'], ...rows])) terminal.line(line);
  return 0;
}
