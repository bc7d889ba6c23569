import { annotationRules } from '../annotation/annotation-table.ts';
import type { FieldErrorList } from '../errors/field-error-list.ts';
import { baselineChecks } from '../pod-security/baseline-checks.ts';
import type { CheckedPod, PodCheck } from '../pod-security/pod-check.ts';
import { restrictedChecks } from '../pod-security/restricted-checks.ts';

const annotationChecks = annotationRules.flatMap(({ podSecurity }) => podSecurity?.checks ?? []);

const checks: Readonly<Record<PodSecurityLevel, readonly PodCheck[]>> = {
  privileged: [],
  baseline: [...baselineChecks, ...annotationChecks],
  restricted: [...restrictedChecks, ...annotationChecks],
};

export type PodSecurityLevel = 'privileged' | 'baseline' | 'restricted';

/** A level of the Pod Security Standards, as defined by one Kubernetes version. */
export interface PodSecurityPolicy {
  readonly level: PodSecurityLevel;
  /** `latest` or `v1.30`. */
  readonly version: string;
}

/** A namespace has one policy per mode, set by a level label and a version label. */
export type PodSecurityMode = 'enforce' | 'audit' | 'warn';

const modes: readonly PodSecurityMode[] = ['enforce', 'audit', 'warn'];
const prefix = 'pod-security.kubernetes.io/';

/** A violation of a Pod Security policy. */
export interface PodViolation {
  readonly reason: string;
  readonly detail: string;
}

export function podViolations({ level, version }: PodSecurityPolicy, pod: CheckedPod): readonly PodViolation[] {
  const minor = minorOf(version) ?? Number.POSITIVE_INFINITY;
  return checks[level]
    .filter(({ since = 0, until }) => since <= minor && (until === undefined || minor < until))
    .flatMap((check) => {
      const detail = check.find(pod, minor);
      return detail === undefined ? [] : [{ reason: check.reason, detail }];
    });
}

/** `PodSecurity "baseline:latest": privileged (container "a" must not …), …`; undefined when nothing is forbidden. */
export function podViolationText(policy: PodSecurityPolicy, pod: CheckedPod): string | undefined {
  const found = podViolations(policy, pod);
  if (found.length === 0) return undefined;
  const list = found.map(({ detail, reason }) => `${reason} (${detail})`).join(', ');
  return `PodSecurity "${policy.level}:${policy.version}": ${list}`;
}

/**
 * Reads the policy for a mode from namespace labels. `fallback` (`baseline` or `baseline:v1.33`) applies if the labels
 * set no level. An unknown level is enforced as `restricted`.
 */
export function podSecurityPolicy(
  labels: Readonly<Record<string, string>>,
  mode: PodSecurityMode,
  fallback = 'privileged',
): PodSecurityPolicy {
  const [defaultLevel = '', defaultVersion = 'latest'] = fallback.split(':');
  const level = labels[`${prefix}${mode}`] ?? defaultLevel;
  const version = labels[`${prefix}${mode}-version`] ?? defaultVersion;
  const closed = mode === 'enforce' ? 'restricted' : 'privileged';
  return {
    level: Object.hasOwn(checks, level) ? (level as PodSecurityLevel) : closed,
    version: minorOf(version) === undefined ? 'latest' : version,
  };
}

/** Validates the Pod Security labels of a namespace. */
export function checkPodSecurityLabels(labels: Readonly<Record<string, string>>, errors: FieldErrorList): void {
  for (const mode of modes) {
    const [level, version] = [labels[`${prefix}${mode}`], labels[`${prefix}${mode}-version`]];
    const place = `metadata.labels[${prefix}${mode}`;
    if (level !== undefined && !Object.hasOwn(checks, level))
      errors.invalid(`${place}]`, level, 'must be one of privileged, baseline, restricted');
    if (version !== undefined && version !== 'latest' && minorOf(version) === undefined)
      errors.invalid(`${place}-version]`, version, 'must be "latest" or "v1.x"');
  }
}

function minorOf(version: string): number | undefined {
  const minor = /^v1\.(0|[1-9]\d*)$/.exec(version)?.[1];
  return minor === undefined ? undefined : Number(minor);
}
