// How the command and the dashboard hand a release to the cluster.
import { base64Encode, compareQuantities, parseQuantity, type ResourceQuota, resources, type Secret } from '@berth/api';
import { ApiFailure, noneIfForbidden } from '@berth/api/basics';
import { releaseTitle } from '@berth/api/health';
import {
  type ActiveReleasePhase,
  currentRelease,
  isReleaseFinished,
  planSecretsMax,
  releaseActivities,
  releasePlanType,
  type StackRelease,
} from '@berth/api/stack';
import { found, roleRemedy } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import { stackLabel } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { mayCreate } from '../cluster/stack-kinds.ts';
import { beginRemoval, created, objectsOf, resourceOf, type StackObject } from '../cluster/stack-objects.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { NotPrepared, notPrepared } from '../planning/plan-checks.ts';
import { type StackAccess, secretPath, streamCodec } from '../records/release-records.ts';
import { type AnyRequest, requestBytesMax, requestText } from './release-request.ts';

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

export class PlanTooLarge extends NotPrepared {}

/** A release and its plan count against these entries of a quota. */
const quotaEntries = ['count/stackreleases.berth.dev', 'count/secrets', 'secrets'];
const pollMs = 500;
/** A Secret holds at most 1 MiB. */
const chunkBytes = 1_000_000;

export function stackReleasePath({ namespace }: Pick<StackAccess, 'namespace'>, name?: string): string {
  return pathOf(resourceOf(resources.stackReleases), namespace, name);
}

/** Undefined if the user may not list the kind. */
export async function releaseObjects(context: StackAccess): Promise<readonly StackRelease[] | undefined> {
  try {
    const all = await objectsOf<StackObject & StackRelease>(context, resources.stackReleases);
    return all.filter(({ spec }) => spec.stack === context.stack);
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 403) return undefined;
    throw error;
  }
}

/** For example `release 5 by ann is rolling out`. */
export function activityOf(release: StackRelease): string {
  const { migration, phase = 'Preparing' } = release.status ?? {};
  const activity = migration ? `running its migration ${migration}` : releaseActivities[phase as ActiveReleasePhase];
  return `${releaseTitle(release)} is ${activity}`;
}

/** All that `awaitTurn` reads, for a client that shares its reads. */
export function readTurnAhead(
  context: DeployContext,
): Promise<readonly [readonly StackRelease[] | undefined, boolean, readonly ResourceQuota[]]> {
  return Promise.all([
    releaseObjects(context),
    mayCreate(context, resources.stackReleases),
    objectsOf<StackObject & ResourceQuota>(context, resources.resourceQuotas).catch(noneIfForbidden),
  ]);
}

/**
 * Waits until the stack has no active release, or one that may be replaced. Throws if a role or a quota allows no
 * release, because its preparation may already move tags or stop services.
 */
export async function awaitTurn(context: DeployContext, timeoutSeconds: number): Promise<Turn> {
  const { client, namespace, terminal, world } = context;
  const deadlineMs = world.clock.wallMs() + timeoutSeconds * 1_000;
  const cancel = stackCommandLine('cancel', context);
  for (let said: string | undefined; ; await world.timers.sleep(pollMs)) {
    const [all, isAllowed, quotas] = await readTurnAhead(context);
    if (all === undefined || !isAllowed) {
      const needsEdit = !(await mayCreate(context, resources.secrets));
      throw notPrepared([await roleRemedy(client, namespace, 'stackreleases', { needsEdit })]);
    }
    const active = all.filter((each) => !isReleaseFinished(each));
    const holder = active.find(({ status }) => status?.phase !== undefined) ?? currentRelease(active);
    if (holder === undefined || (active.length === 1 && holder.status?.replaceable)) {
      const full = quotas.flatMap(fullEntries);
      if (full.length > 0) throw notPrepared(full);
      if (holder) terminal.error(`${releaseTitle(holder)} has not succeeded, and this one supersedes it`);
      const sequence = Math.max(0, ...all.map(({ spec }) => spec.sequence)) + 1;
      return { sequence, replaces: holder?.metadata.name, hasWaited: said !== undefined };
    }
    const activity = activityOf(holder);
    if (world.clock.wallMs() >= deadlineMs)
      throw new StackBusy(`nothing was changed: ${activity} after ${timeoutSeconds} s. To end it, run "${cancel}"`);
    if (activity !== said) terminal.error(`waiting: ${activity}${said ? '' : `. To end it, run "${cancel}"`}`);
    said = activity;
  }
}

/** A quota with a scope counts neither releases nor Secrets. */
function fullEntries({ metadata: { name, namespace }, spec = {}, status }: ResourceQuota): readonly string[] {
  if (spec.scopes?.length || spec.scopeSelector?.matchExpressions?.length) return [];
  return Object.entries(spec.hard ?? {})
    .filter(([entry]) => quotaEntries.includes(entry))
    .filter(([entry, most]) => compareQuantities(parseQuantity(status?.used?.[entry] ?? '0'), parseQuantity(most)) >= 0)
    .map(
      ([entry, most]) =>
        `the quota ${name} allows no more than ${most} of ${entry}, and a release needs another. Ask an administrator to raise that with "kubectl edit resourcequota ${name} -n ${namespace}"`,
    );
}

/**
 * Stores the plan, which changes nothing, and then starts the release with one write. `outdated`: another release has
 * taken the turn. Throws `PlanTooLarge`.
 */
export async function submitRelease(
  context: DeployContext,
  request: AnyRequest,
  { check, replaces, sequence, startedBy, timeoutSeconds }: Submission,
): Promise<StackRelease | 'outdated'> {
  const { client, stack, world } = context;
  const plan = await planSecretsOf(context, requestText(request, world));
  if (typeof plan === 'string') throw new PlanTooLarge([`${plan}. Move large configs into an image`]);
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
    await removePlan();
    throw new Error(`the release has not begun: ${error.message}`, { cause: error });
  }
  await removePlan();
  return 'outdated';
}

/** A string says why the plan is too large. */
export async function planSecretsOf(
  { codec = streamCodec, stack }: DeployContext,
  text: string,
): Promise<{ readonly secrets: readonly Secret[]; readonly sha256: string } | string> {
  const bytes = await codec.compress(text);
  const count = Math.ceil(bytes.length / chunkBytes);
  const size = new Blob([text]).size;
  if (size > requestBytesMax || count > planSecretsMax)
    return `the deployed and the new objects of the stack have ${size} bytes, and ${bytes.length} when compressed; expected at most ${requestBytesMax} and ${planSecretsMax * chunkBytes}`;
  // biome-ignore lint/style/noRestrictedGlobals: a digest needs no randomness.
  const sha256 = codec.sha256?.(bytes) ?? new Uint8Array(await crypto.subtle.digest('SHA-256', bytes.slice())).toHex();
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
