import { type ApiObject, deepEqual, formatTime } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { userName } from '@berth/client';
import { present, templateOf } from '@berth/compose';
import { isVersion } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { objectsIn, type StackPlan } from '../planning/stack-plan.ts';
import { surplusObjects } from '../planning/stack-pruning.ts';
import {
  asApplied,
  isSameContent,
  isWorkload,
  type ReleaseContent,
  releaseContent,
} from '../records/release-content.ts';
import { stackReleases } from '../records/release-history.ts';
import { releaseWithInputs } from '../records/release-inputs.ts';
import {
  createRecord,
  type Release,
  type ReleaseDetails,
  type ReleaseSummary,
  removeRecord,
  type StackAccess,
  storedReleases,
  updateRecord,
} from '../records/release-records.ts';
import { isDeployed, observed, workloadsOf } from '../records/release-results.ts';
import { expiredReleases } from '../records/release-retention.ts';
import { rememberedAcceptances } from '../review/acceptances.ts';
import type { ReleaseRequest } from './release-request.ts';

/**
 * Records a plan before its first write, and returns the number of its release. A plan that changes nothing continues
 * the newest release. Undefined if the server refuses the record, for example because of a quota.
 */
export async function recordRelease(
  context: DeployContext,
  { committed, plan }: Pick<ReleaseRequest, 'committed' | 'plan'>,
  details: ReleaseDetails,
  operation: string,
): Promise<number | undefined> {
  try {
    const releases = await withRunningRelease(context, plan, await stackReleases(context));
    if (releases.at(-1)?.operation === operation) return releases.at(-1)?.number;
    const surplus = surplusObjects(context, plan, plan.members);
    const remaining = plan.members.filter((each) => isVersion(each) || !surplus.includes(each));
    const content = releaseContent([...objectsIn(plan), ...asApplied(remaining)]);
    const newest = releases.at(-1);
    const isRepeated = newest && !newest.isIncomplete && isSameContent(newest.content, content);
    const { returnsTo } = plan;
    // Most of the stack is still from the earlier inputs after a deploy of some services.
    const inputs = returnsTo ? returnsTo.inputs : plan.selected ? releaseWithInputs(releases)?.inputs : details.inputs;
    const { git, settingsVersion } = returnsTo ?? details;
    const { accepted = [] } = details;
    const remembered = rememberedAcceptances(releases, { accepted, committed, isPartial: !!plan.selected, returnsTo });
    if (isRepeated && isDeployed(newest, plan.live) && !details.snapshots && !details.refillOf) {
      const retry = newest.result === 'served' ? {} : { result: 'pending' as const, operation };
      // A checkout that lacks an ignored file does not become its author.
      const hasAll = (newest.origin?.untracked ?? []).every((name) => details.origin?.untracked.includes(name));
      const origin = plan.selected || !hasAll ? undefined : details.origin;
      const { lasting: _lasting, skipsSnapshots: _skips, spent: _spent, ...earlier } = newest;
      const continued = {
        ...earlier,
        ...present({ inputs, settingsVersion, git, origin, rehearsal: details.rehearsal, ...remembered }),
        ...(details.skipsSnapshots && { skipsSnapshots: true as const }),
        ...retry,
      };
      if (!deepEqual(continued, newest)) await updateRecord(context, continued);
      return newest.number;
    }
    const summary: ReleaseSummary = {
      ...nextSummary(releases, content),
      ...details,
      ...remembered,
      inputs,
      git,
      settingsVersion,
      operation,
      user: await userName(context),
      time: formatTime(context.world.clock.wallMs()),
      ...(returnsTo && {
        rollbackOf: returnsTo.rollbackOf ?? returnsTo.number,
        commit: returnsTo.commit,
        oneOff: returnsTo.oneOff,
      }),
    };
    return await addRecord(context, releases, summary, content);
  } catch (error) {
    // Without a record, nothing would lead to the snapshots.
    if (details.snapshots) throw error;
    return unrecorded(context, error);
  }
}

/** Records the objects that a restore has left. The inputs are those of the last release with the same objects. */
export async function recordRestore(
  context: DeployContext,
  members: readonly ApiObject[],
  details: ReleaseDetails,
  operation: string,
): Promise<number | undefined> {
  try {
    const releases = await storedReleases(context);
    if (releases.at(-1)?.operation === operation) return releases.at(-1)?.number;
    const content = releaseContent(asApplied(members));
    const {
      commit,
      git,
      inputs,
      oneOff = [],
      settingsVersion,
    } = releases.findLast((each) => isSameContent(each.content, content)) ?? {};
    const summary: ReleaseSummary = {
      ...{ ...nextSummary(releases, content), ...details, commit, git, inputs, oneOff, settingsVersion, operation },
      user: await userName(context),
      time: formatTime(context.world.clock.wallMs()),
    };
    return await addRecord(context, releases, summary, content);
  } catch (error) {
    return unrecorded(context, error);
  }
}

async function addRecord(
  context: StackAccess,
  releases: readonly Release[],
  summary: ReleaseSummary,
  content: ReleaseContent,
): Promise<number> {
  const release = await createRecord(context, summary, content);
  for (const each of expiredReleases([...releases, release])) await removeRecord(context, each);
  return release.number;
}

function unrecorded({ terminal }: DeployContext, error: unknown): undefined {
  if (!(error instanceof ApiFailure && [403, 413, 422].includes(error.code))) throw error;
  terminal.error(`Warning: the release history of this stack cannot be updated: ${error.message}`);
}

/** Adds a record for a stack that serves without one, as after a deploy with 0.3.0. */
async function withRunningRelease(
  context: StackAccess,
  { live, members, services }: StackPlan,
  releases: readonly Release[],
): Promise<readonly Release[]> {
  // A stack that only lacks services which the plan creates again, as after a conversion, is no release to return to.
  const returning = services.filter(({ name }) => !live.has(name)).map(({ name }) => name);
  const isKnown = ({ content }: Release): boolean => {
    const objects = content?.objects.filter(
      (each) => !isWorkload(each) || !returning.includes(each.metadata.name ?? ''),
    );
    return content !== undefined && isDeployed({ content: { ...content, objects: objects ?? [] } }, live);
  };
  if (live.size === 0 || releases.some((each) => isDeployed(each, live)) || releases.slice(-1).some(isKnown))
    return releases;
  const content = releaseContent(asApplied(members));
  const { content: _content, ...summary } = observed({ ...nextSummary(releases, content), content }, live, releases);
  const isUseful = workloadsOf({ content }).length > 0 && (summary.result === 'served' || releases.length === 0);
  return isUseful ? [...releases, await createRecord(context, summary, content)] : releases;
}

function nextSummary(releases: readonly Release[], content: ReleaseContent): ReleaseSummary {
  const containers = workloadsOf({ content }).flatMap((each) => templateOf(each).spec?.containers ?? []);
  return {
    number: (releases.at(-1)?.number ?? 0) + 1,
    result: 'pending',
    ...rememberedAcceptances(releases, { accepted: [], committed: undefined, isPartial: false, returnsTo: undefined }),
    images: Object.fromEntries(containers.map(({ image = '' }) => [image, ''])),
    oneOff: [],
    versions: [...new Set(Object.values(content.dataFrom))],
  };
}
