// What the cluster's state shows of a release.

import { canonicalQuantity, deepEqual } from '@berth/api';
import { waitsForPromotion } from '@berth/api/rollout';
import { isIdle, templateOf, type Workload } from '@berth/compose';
import { isStoppedService, serviceState } from '../cluster/service-state.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { hasSameTemplate } from '../cluster/stack-view.ts';
import { isAwaited, isWorkload } from './release-content.ts';
import type { Release } from './release-records.ts';

type LiveServices = ReadonlyMap<string, LiveService>;

export function workloadsOf(release: Pick<Release, 'content'> | undefined): readonly Workload[] {
  return release?.content?.objects.filter(isWorkload) ?? [];
}

/** Whether the workloads were last deployed with the release's pod templates. A schedule may be written later. */
export function isDeployed(release: Pick<Release, 'content'>, live: LiveServices): boolean {
  return (
    release.content !== undefined &&
    workloadsOf(release).every(
      (each) =>
        each.kind === 'CronJob' || isIdle(each) || hasSameTemplate(each, live.get(each.metadata.name ?? '')?.workload),
    )
  );
}

/** The release with the result, image IDs and one-off services that the cluster shows. One that has served stays so. */
export function observed<T extends Omit<Release, 'uid'>>(release: T, live: LiveServices, all: readonly Release[]): T {
  if (release.isIncomplete || release.operation !== undefined || !isDeployed(release, live)) return release;
  const workloads = workloadsOf(release);
  const proven = all.filter(({ result }) => result === 'served').flatMap(workloadsOf);
  const images = { ...release.images };
  const oneOff = new Set(release.oneOff);
  const results = workloads.map((wanted): Release['result'] => {
    const { name = '' } = wanted.metadata;
    // The runs of a schedule have results of their own.
    if (wanted.kind === 'CronJob' || isIdle(wanted)) return 'served';
    const { autoscaler, pods, workload } = live.get(name) as LiveService;
    // `kubectl rollout undo` changes the template, but not the record of the last apply.
    if (!contains(templateOf(workload), templateOf(wanted))) return 'pending';
    const { isCompleted, isRolledBack, isStarted, phase } = serviceState(workload, pods, autoscaler);
    const mustComplete = isAwaited(wanted, workloads);
    const hasEnded = isCompleted || (phase === 'failed' && templateOf(wanted).spec?.restartPolicy === 'Never');
    if (hasEnded || mustComplete) oneOff.add(name);
    else if (phase === 'ready' && isStarted) oneOff.delete(name);
    if (isRolledBack || phase === 'failed') return 'failed';
    if (isStoppedService(workload) || (isAtZero(workload) && !isAtZero(wanted) && autoscaler === undefined))
      return proven.some((each) => deepEqual(templateOf(each), templateOf(wanted))) ? 'served' : 'pending';
    const isOpen = workload.kind === 'Deployment' ? waitsForPromotion(workload) : mustComplete && !isCompleted;
    if (phase !== 'ready' || isOpen) return 'pending';
    for (const { image = '', name: container } of templateOf(wanted).spec?.containers ?? [])
      images[image] ||=
        pods.flatMap(({ status }) => status?.containerStatuses ?? []).find((each) => each.name === container)
          ?.imageID ?? '';
    return 'served';
  });
  const hasServed = release.result === 'served' || results.every((each) => each === 'served');
  const result = hasServed ? 'served' : results.includes('failed') ? 'failed' : release.result;
  return { ...release, result, images, oneOff: [...oneOff] };
}

function isAtZero({ spec }: Workload): boolean {
  return 'replicas' in spec && spec.replicas === 0;
}

/** Whether a stored value has all that was written. The server adds defaults, omits empty values and respells amounts. */
export function contains(stored: unknown, written: unknown, path = ''): boolean {
  if (Array.isArray(written))
    return written.every((item) => Array.isArray(stored) && stored.some((each) => contains(each, item, path)));
  if (typeof written === 'object' && written !== null)
    return Object.entries(written).every(([key, value]) => contains(Object(stored)[key], value, `${path}.${key}`));
  if (stored === undefined) return !written;
  const isAmount = /^\.spec\..*\.(?:limits|requests|sizeLimit)\b/.test(path);
  return stored === written || (isAmount && stored === canonicalQuantity(String(written)));
}
