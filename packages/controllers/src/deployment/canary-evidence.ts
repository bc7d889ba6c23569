import { resources } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { healthReportExpiryMs } from '@berth/api/health';
import { type CanaryState, canaryStateOf, type PathTraffic, stepElapsedMs, sumOfPaths } from '@berth/api/rollout';
import type { Now, View } from '../controller.ts';
import { servicesOfPod } from '../endpoints/service-pods.ts';
import { compareText, keyOf } from '../object-key.ts';
import { lostPort } from '../rollout/lost-ports.ts';
import type { RolloutSample } from '../rollout/rollout-verdict.ts';
import { mergedPaths, onPath } from '../rollout/traffic-comparison.ts';
import type { DeploymentRollout, DeploymentState } from './deployment-state.ts';

/** The paths with the fewest requests beyond this number are summed, and count only for errors. */
const pathsMax = 64;

/** What a canary adds to the evaluation of its rollout. */
export function canaryEvidence({ now, target: state, view }: DeploymentRollout): Partial<RolloutSample> {
  const canary = canaryStateOf(state.current);
  if (canary === undefined || canary.phase === 'stopped') return {};
  const { name, namespace } = state.deployment.metadata;
  const reports = view
    .of(resources.healthReports)
    .list(namespace)
    .filter((report) => {
      const { since = '', state: result, subject } = report.spec;
      // Timestamps have a resolution of one second.
      const isNew = (parseTime(since) ?? 0) + 1_000 > canary.beganMs;
      const isAbout = subject.kind === 'Deployment' && subject.name === name;
      return isAbout && result === 'Critical' && isNew && healthReportExpiryMs(report, now.wallMs) > now.wallMs;
    });
  const stepTraffic = canary.phase === 'steps' ? counted(state, canary, view, now).traffic : [];
  return { comparesZones: true, reports, stepTraffic };
}

/**
 * Says why a Service that reaches the stable revision cannot give the canary a share. A Service for only the stable
 * revision is taken as intended if another one selects both.
 */
export function missingEndpoint({ current, old }: DeploymentState, view: View): string | undefined {
  const stableName = canaryStateOf(current)?.stable;
  const [fresh, stable] = [current, old.find(({ metadata }) => metadata.name === stableName)].map(
    (set) => set && view.of(resources.pods).ownedBy(set.metadata.uid)[0],
  );
  if (fresh === undefined || stable === undefined) return undefined;
  const keys = servicesOfPod(stable, view);
  const shared = servicesOfPod(fresh, view).filter((key) => keys.includes(key));
  if (keys.length > 0 && shared.length === 0) return `the Service ${keys[0]} does not select the new pods`;
  return lostPort(fresh, [stable], view, { isCanary: true });
}

/** Adds the requests since the last count. */
export function counted(state: DeploymentState, canary: CanaryState, view: View, now: Now): CanaryState {
  const added = uncounted(state, canary, view, now);
  if (added.length === 0) return canary;
  const paths = mergedPaths([...canary.traffic, ...added]).toSorted(
    (a, b) => b.fresh.requests - a.fresh.requests || b.old.requests - a.old.requests || compareText(a.path, b.path),
  );
  const rest = paths.length > pathsMax ? [sumOfPaths(paths.slice(pathsMax))] : [];
  return { ...canary, traffic: [...paths.slice(0, pathsMax), ...rest], countedUntilMs: now.wallMs };
}

/** Each count is a write, so a step that has lasted ten minutes is counted less often. */
export function isCountDue(canary: CanaryState, now: Now): boolean {
  return now.wallMs - canary.countedUntilMs >= (stepElapsedMs(canary, now.wallMs) < 600_000 ? 10_000 : 60_000);
}

function uncounted({ current }: DeploymentState, canary: CanaryState, view: View, now: Now): readonly PathTraffic[] {
  const of = (side: 'fresh' | 'old', name = '') =>
    (view.revisionTraffic?.(keyOf(current?.metadata.namespace, name)) ?? [])
      .filter(({ seenMs }) => seenMs >= canary.countedUntilMs && seenMs < now.wallMs)
      .map((traffic) => onPath(side, traffic, view));
  return [...of('fresh', current?.metadata.name), ...of('old', canary.stable)];
}
