import type { Volume } from '../core/v1/volume.ts';
import {
  addedCapabilities,
  baselineChecks,
  forbiddenAdditions,
  forbiddenSeccomp,
  hostPaths,
  procMount,
  seccompField,
} from './baseline-checks.ts';
import {
  containersWhere,
  counted,
  isExemptWindows,
  type PodCheck,
  quoted,
  settersOf,
  sorted,
  usesUserNamespace,
} from './pod-check.ts';

const privilegeEscalation: PodCheck = {
  reason: 'allowPrivilegeEscalation != false',
  since: 8,
  find(pod, version) {
    if (isExemptWindows(pod, version)) return undefined;
    const names = containersWhere(pod, ({ securityContext }) => securityContext?.allowPrivilegeEscalation !== false);
    return names.length === 0
      ? undefined
      : `${counted('container', names)} must set securityContext.allowPrivilegeEscalation=false`;
  },
};

const droppedCapabilities: PodCheck = {
  reason: 'unrestricted capabilities',
  since: 22,
  find(pod, version) {
    if (isExemptWindows(pod, version)) return undefined;
    const keeping = containersWhere(
      pod,
      ({ securityContext }) => securityContext?.capabilities?.drop?.includes('ALL') !== true,
    );
    const adding = forbiddenAdditions(pod, (name) => name === 'NET_BIND_SERVICE');
    const all = [
      ...(keeping.length === 0
        ? []
        : [`${counted('container', keeping)} must set securityContext.capabilities.drop=["ALL"]`]),
      ...(adding === undefined ? [] : [adding]),
    ];
    return all.length === 0 ? undefined : all.join('; ');
  },
};

const volumeTypes: readonly (keyof Volume)[] = [
  'configMap',
  'csi',
  'downwardAPI',
  'emptyDir',
  'ephemeral',
  'image',
  'persistentVolumeClaim',
  'projected',
  'secret',
];

const volumes: PodCheck = {
  reason: 'restricted volume types',
  find({ spec }) {
    const bad = (spec.volumes ?? []).filter((volume) => !volumeTypes.some((type) => volume[type] !== undefined));
    if (bad.length === 0) return undefined;
    const names = bad.map(({ name }) => name);
    const types = sorted(bad.map((volume) => Object.keys(volume).find((key) => key !== 'name') ?? 'unknown'));
    return `${counted('volume', names)} ${names.length === 1 ? 'uses' : 'use'} ${counted('restricted volume type', types)}`;
  },
};

const nonRoot: PodCheck = {
  reason: 'runAsNonRoot != true',
  find(pod, version) {
    if (usesUserNamespace(pod, version)) return undefined;
    const { text } = settersOf(
      pod,
      ({ runAsNonRoot }) => (runAsNonRoot === undefined ? undefined : String(runAsNonRoot)),
      (value) => value === 'true',
    );
    if (text !== undefined) return `${text} must not set securityContext.runAsNonRoot=false`;
    if (pod.spec.securityContext?.runAsNonRoot === true) return undefined;
    const names = containersWhere(pod, ({ securityContext }) => securityContext?.runAsNonRoot === undefined);
    return names.length === 0
      ? undefined
      : `pod or ${counted('container', names)} must set securityContext.runAsNonRoot=true`;
  },
};

const rootUser: PodCheck = {
  reason: 'runAsUser=0',
  since: 23,
  find(pod, version) {
    if (usesUserNamespace(pod, version)) return undefined;
    const { text } = settersOf(
      pod,
      ({ runAsUser }) => (runAsUser === undefined ? undefined : String(runAsUser)),
      (value) => value !== '0',
    );
    return text === undefined ? undefined : `${text} must not set runAsUser=0`;
  },
};

const seccomp: PodCheck = {
  reason: 'seccompProfile',
  since: 19,
  find(pod, version) {
    if (isExemptWindows(pod, version)) return undefined;
    const forbidden = forbiddenSeccomp(pod);
    if (forbidden !== undefined || pod.spec.securityContext?.seccompProfile !== undefined) return forbidden;
    const names = containersWhere(pod, ({ securityContext }) => securityContext?.seccompProfile === undefined);
    return names.length === 0
      ? undefined
      : `pod or ${counted('container', names)} must set securityContext.seccompProfile.type to ${quoted(['RuntimeDefault'])} or ${quoted(['Localhost'])}`;
  },
};

/** Baseline checks that a stricter check replaces, with the minor version that introduced the replacement. */
const replaced: ReadonlyMap<PodCheck, number> = new Map([
  [addedCapabilities, 22],
  [hostPaths, 0],
  [seccompField, 19],
]);

/** Violations are reported in this order. */
export const restrictedChecks: readonly PodCheck[] = [
  ...baselineChecks
    .filter(({ reason }) => reason !== 'procMount')
    .map((check) => {
      const until = replaced.get(check);
      return until === undefined ? check : { ...check, until };
    }),
  privilegeEscalation,
  droppedCapabilities,
  procMount(false),
  volumes,
  nonRoot,
  rootUser,
  seccomp,
];
