// Which release runs, what has happened to the others, and to which of them a stack can return.
import type { StackRelease } from '@berth/api/stack';
import { isIdle, templateOf } from '@berth/compose';
import { isRolledOut } from '../cluster/service-state.ts';
import { hasSameTemplate, type LiveService } from '../cluster/stack-view.ts';
import { isSameContent } from './release-content.ts';
import type { Release } from './release-records.ts';
import { contains, isDeployed, workloadsOf } from './release-results.ts';

type LiveServices = ReadonlyMap<string, LiveService>;

/** The releases that have served, were not withdrawn, and differ from the deployed one. All lists have the oldest first. */
export function rollbackTargets(releases: readonly Release[], live: LiveServices): readonly Release[] {
  const served = releases.filter(({ result }) => result === 'served');
  // A restore from a backup may have brought an earlier release back.
  const deployed = releases.at(-1) === served.at(-1) ? served.findLast((each) => isDeployed(each, live)) : undefined;
  const originOf = (each?: Release) => each?.rollbackOf ?? each?.number;
  return served.filter(
    (each) =>
      !each.isWithdrawn && originOf(each) !== originOf(deployed) && !isSameContent(each.content, deployed?.content),
  );
}

/** The release whose containers run, also during a later one and after its failure. Undefined if they are a mixture. */
export function servingRelease(releases: readonly Release[], live: LiveServices): Release | undefined {
  const runs = (release: Release): boolean =>
    workloadsOf(release).every((wanted) => {
      if (wanted.kind === 'CronJob' || wanted.kind === 'Job' || isIdle(wanted)) return true;
      const own = live.get(wanted.metadata.name ?? '');
      if (hasSameTemplate(wanted, own?.workload)) return true;
      const { pods = [], template } = own?.serving ?? {};
      return !isRolledOut(own) && pods.length > 0 && contains(template, templateOf(wanted));
    });
  return releases.findLast((each) => each.result === 'served' && each.content !== undefined && runs(each));
}

/** Why a release has not succeeded. Only the StackReleases of the last few releases are kept, and they have the cause. */
export function releaseFailure(
  { number, result }: Pick<Release, 'number' | 'result'>,
  operations: readonly StackRelease[],
): string | undefined {
  if (result === 'served') return undefined;
  const own = operations.filter(({ status }) => status?.release === number);
  const {
    message,
    phase,
    services = [],
  } = own.toSorted((a, b) => a.spec.sequence - b.spec.sequence).at(-1)?.status ?? {};
  const causes = services
    .filter(({ step }) => step === 'failed' || step === 'rolling back' || step === 'rolled back')
    // The evidence has the container's exit, and the note of a rollback what the controller has seen.
    .map(
      ({ evidence: { note: seen = '' } = {}, name, note }) =>
        `${name}: ${note.includes(seen) ? note : `${seen}; ${note}`}`,
    );
  const cause = causes.join('; ') || (result === 'failed' ? message : undefined);
  return cause && phase === 'RolledBack' ? `${cause}. Berth has rolled it back` : cause;
}
