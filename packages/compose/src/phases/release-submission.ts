// How the command and the dashboard hand a release to the cluster.
import { base64Encode, resources, type Secret } from '@berth/api';
import { serversLack } from '@berth/api/backup';
import {
  type ActiveReleasePhase,
  currentRelease,
  isReleaseFinished,
  planSecretsMax,
  releaseActivities,
  releasePlanType,
  releaseTitle,
  type StackRelease,
} from '@berth/api/internal';
import { ApiFailure, found, pathOf } from '@berth/client';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { beginRemoval, created, objectsOf, resourceOf, type StackObject } from '../cluster/stack-objects.ts';
import { stackLabel } from '../convert/object-parts.ts';
import { notPrepared } from '../planning/plan-checks.ts';
import { type StackAccess, secretPath, streamCodec } from '../records/release-records.ts';
import type { RestoreRequest } from './release-request.ts';
import { type ReleaseRequest, requestBytesMax, requestText } from './release-request.ts';

/** The place of a release in the order of its stack. It must be taken before the release is planned. */
export interface Turn {
  readonly sequence: number;
  readonly replaces: string | undefined;
  /** Whether another release has changed the stack since the command began. */
  readonly hasWaited: boolean;
}

interface Submission extends Turn {
  readonly timeoutSeconds: number;
  /** Runs while the plan is stored. If it rejects, the release does not start. */
  check?(): Promise<void>;
  /** Lets the leader find a release that an earlier leader has started for the same object. */
  readonly startedBy?: string;
}

const startedByLabel = 'berth.dev/started-by';

/** The release that was submitted with this `startedBy`, unless another one has overtaken it. */
export function releaseStartedBy(releases: readonly StackRelease[] | undefined, id: string): StackRelease | undefined {
  return releases?.find(
    ({ metadata, status }) => metadata.labels?.[startedByLabel] === id && status?.phase !== 'Outdated',
  );
}

/** Another release was still active at the end of the timeout. */
export class StackBusy extends Error {}

const pollMs = 500;
/** A Secret holds at most 1 MiB. */
const chunkBytes = 1_000_000;

export function stackReleasePath({ namespace }: Pick<StackAccess, 'namespace'>, name?: string): string {
  return pathOf(resourceOf(resources.stackReleases), namespace, name);
}

/** Undefined if the servers lack the kind, or the user may not list it. */
export async function releaseObjects(context: StackAccess): Promise<readonly StackRelease[] | undefined> {
  try {
    const all = await objectsOf<StackObject & StackRelease>(context, resources.stackReleases);
    return all.filter(({ spec }) => spec.stack === context.stack);
  } catch (error) {
    if (error instanceof ApiFailure && (error.code === 403 || error.code === 404)) return undefined;
    throw error;
  }
}

/** For example `release 5 by ann is rolling out`. */
export function activityOf(release: StackRelease): string {
  const { migration, phase = 'Preparing' } = release.status ?? {};
  const activity = migration ? `running its migration ${migration}` : releaseActivities[phase as ActiveReleasePhase];
  return `${releaseTitle(release)} is ${activity}`;
}

/**
 * Waits until the stack has no active release, or one that may be replaced. Undefined if the cluster cannot carry out
 * this user's releases.
 */
export async function awaitTurn(context: DeployContext, timeoutSeconds: number): Promise<Turn | undefined> {
  const { terminal } = context;
  const state = await awaitActiveRelease(context, timeoutSeconds);
  if (state === 'forbidden') terminal.error(unmanagedWarning('you may not list stackreleases.berth.dev'));
  if (typeof state === 'string') return undefined;
  const { hasWaited, replaceable, sequence } = state;
  if (replaceable !== undefined)
    terminal.error(`${releaseTitle(replaceable)} has not succeeded, and this one supersedes it`);
  return { sequence, replaces: replaceable?.metadata.name, hasWaited };
}

/** Waits until the active release has ended or may be replaced. A string says why the releases are unknown. */
export async function awaitActiveRelease(
  context: StackAccess & Pick<DeployContext, 'terminal'> & { readonly world: Omit<DeployContext['world'], 'random'> },
  timeoutSeconds: number,
): Promise<
  (Omit<Turn, 'replaces'> & { readonly replaceable: StackRelease | undefined }) | 'forbidden' | 'unsupported'
> {
  const { client, namespace, stack, terminal, world } = context;
  const deadlineMs = world.clock.wallMs() + timeoutSeconds * 1_000;
  const [first, isLacking] = await Promise.all([releaseObjects(context), serversLack(client, 'stackReleases')]);
  if (isLacking) return 'unsupported';
  const cancel = `berth stack cancel ${stack}${namespace === stack ? '' : ` -n ${namespace}`}`;
  let said: string | undefined;
  for (let all = first; all !== undefined; all = await releaseObjects(context)) {
    const active = all.filter((each) => !isReleaseFinished(each));
    const holder = active.find(({ status }) => status?.phase !== undefined) ?? currentRelease(active);
    if (holder === undefined || (active.length === 1 && holder.status?.replaceable)) {
      const sequence = Math.max(0, ...all.map(({ spec }) => spec.sequence)) + 1;
      return { sequence, replaceable: holder, hasWaited: said !== undefined };
    }
    const activity = activityOf(holder);
    if (world.clock.wallMs() >= deadlineMs)
      throw new StackBusy(`nothing was changed: ${activity} after ${timeoutSeconds} s. To end it, run "${cancel}"`);
    if (activity !== said) terminal.error(`waiting: ${activity}${said ? '' : `. To end it, run "${cancel}"`}`);
    said = activity;
    await world.timers.sleep(pollMs);
  }
  return 'forbidden';
}

function unmanagedWarning(cause: string): string {
  return `Warning: the cluster cannot carry out this release, so do not interrupt it, and start no other: ${cause}`;
}

/**
 * Stores the plan, which changes nothing, and then starts the release with one write. `outdated`: another release has
 * taken the turn. `refused`: a quota or the user's role does not allow these objects.
 */
export async function submitRelease(
  context: DeployContext,
  request: ReleaseRequest | RestoreRequest,
  { check, replaces, sequence, startedBy, timeoutSeconds }: Submission,
): Promise<StackRelease | 'outdated' | 'refused'> {
  const { client, stack, terminal, world } = context;
  const plan = await planSecretsOf(context, requestText(request, world));
  if (typeof plan === 'string' && !('restore' in request))
    throw notPrepared([`${plan}. Move large configs into an image`]);
  if (typeof plan === 'string') {
    terminal.error(unmanagedWarning(plan));
    return 'refused';
  }
  const { secrets, sha256 } = plan;
  const planSecrets = secrets.map(({ metadata }) => metadata.name ?? '');
  const name = `${stack}.${sequence}`;
  const spec = {
    stack,
    sequence,
    planSecrets,
    planSha256: sha256,
    replaces,
    timeoutSeconds: Math.ceil(timeoutSeconds),
  };
  const body = {
    apiVersion: 'berth.dev/v1',
    kind: 'StackRelease',
    metadata: { name, labels: { [stackLabel]: stack, ...(startedBy && { [startedByLabel]: startedBy }) } },
    spec,
  };
  let result: 'outdated' | 'refused' = 'outdated';
  // The leader deletes a plan that is left.
  const removePlan = () =>
    Promise.allSettled(planSecrets.map((each) => beginRemoval(client, secretPath(context, each))));
  const storing = Promise.all(secrets.map((secret) => created(client, { path: secretPath(context), body: secret })));
  const [checked] = await Promise.allSettled([check?.(), storing]);
  if (checked.status === 'rejected') {
    await removePlan();
    throw checked.reason;
  }
  try {
    await storing;
    // A request may arrive twice.
    const stored =
      (await created<StackRelease>(client, { path: stackReleasePath(context), body })) ??
      (await found<StackRelease>(client, stackReleasePath(context, name)));
    if (stored?.spec.planSha256 === sha256) return stored;
  } catch (error) {
    if (!(error instanceof ApiFailure && error.code === 403)) throw error;
    terminal.error(unmanagedWarning(error.message));
    result = 'refused';
  }
  await removePlan();
  return result;
}

/** A string says why the plan is too large. */
export async function planSecretsOf(
  { stack }: DeployContext,
  text: string,
): Promise<{ readonly secrets: readonly Secret[]; readonly sha256: string } | string> {
  const bytes = await streamCodec.compress(text);
  const count = Math.ceil(bytes.length / chunkBytes);
  const size = new Blob([text]).size;
  if (size > requestBytesMax || count > planSecretsMax)
    return `the deployed and the new objects of the stack have ${size} bytes, and ${bytes.length} when compressed; expected at most ${requestBytesMax} and ${planSecretsMax * chunkBytes}`;
  // biome-ignore lint/style/noRestrictedGlobals: a digest needs no randomness.
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', bytes.slice()));
  const sha256 = Array.from(digest, (byte) => byte.toString(16).padStart(2, '0')).join('');
  const secrets = Array.from(
    { length: count },
    (_, index): Secret => ({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: `${stack}.plan.${sha256.slice(0, 12)}.${index}`, labels: { [releasePlanType]: stack } },
      type: releasePlanType,
      data: { plan: base64Encode(bytes.subarray(index * chunkBytes, (index + 1) * chunkBytes)) },
    }),
  );
  return { secrets, sha256 };
}

/** Ends the releases of a stack that is being removed. */
export async function removeReleaseObjects(context: StackAccess): Promise<void> {
  for (const { metadata, spec } of (await releaseObjects(context)) ?? []) {
    await beginRemoval(context.client, stackReleasePath(context, metadata.name));
    for (const name of spec.planSecrets.filter((each) => each.startsWith(`${context.stack}.plan.`)))
      await beginRemoval(context.client, secretPath(context, name));
  }
}
