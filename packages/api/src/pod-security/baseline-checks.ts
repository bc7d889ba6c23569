import { appArmorPrefix } from '../core/v1/app-armor-annotation.ts';
import type { Container } from '../core/v1/container.ts';
import {
  type CheckedPod,
  containersOf,
  containersWhere,
  counted,
  type PodCheck,
  plural,
  quoted,
  settersOf,
  sorted,
  usesUserNamespace,
} from './pod-check.ts';

const profileTypes = ['Localhost', 'RuntimeDefault'];

const appArmor: PodCheck = {
  reason: 'forbidden AppArmor profile',
  find(pod) {
    const { text, values } = settersOf(
      pod,
      ({ appArmorProfile }) => appArmorProfile?.type,
      (type) => profileTypes.includes(type),
    );
    const annotationValues = Object.entries(pod.annotations)
      .filter(([key, value]) => key.startsWith(appArmorPrefix) && !/^($|runtime\/default$|localhost\/)/.test(value))
      .map(([key, value]) => `${key}="${value}"`);
    if (text === undefined && annotationValues.length === 0) return undefined;
    const who = [
      ...(text === undefined ? [] : [text]),
      ...(annotationValues.length === 0 ? [] : [plural('annotation', annotationValues)]),
    ];
    return `${who.join(' and ')} must not set AppArmor profile type to ${quoted([...values, ...sorted(annotationValues)])}`;
  },
};

const defaultCapabilities: ReadonlySet<string> = new Set(
  [
    'AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID SYS_CHROOT',
  ].flatMap((names) => names.split(' ')),
);

export const addedCapabilities: PodCheck = {
  reason: 'non-default capabilities',
  find: (pod) => forbiddenAdditions(pod, (name) => defaultCapabilities.has(name)),
};

/** Containers that add capabilities which are not allowed. */
export function forbiddenAdditions(pod: CheckedPod, isAllowed: (capability: string) => boolean): string | undefined {
  const added = ({ securityContext }: Container): readonly string[] =>
    (securityContext?.capabilities?.add ?? []).filter((name) => !isAllowed(name));
  const names = containersWhere(pod, (container) => added(container).length > 0);
  if (names.length === 0) return undefined;
  const capabilities = sorted(containersOf(pod.spec).flatMap(added));
  return `${counted('container', names)} must not include ${quoted(capabilities)} in securityContext.capabilities.add`;
}

const hostNamespaces: PodCheck = {
  reason: 'host namespaces',
  find({ spec }) {
    const shared = (['hostNetwork', 'hostPID', 'hostIPC'] as const).filter((name) => spec[name] === true);
    return shared.length === 0 ? undefined : shared.map((name) => `${name}=true`).join(', ');
  },
};

/** At the restricted level, the check of volume types replaces this one. */
export const hostPaths: PodCheck = {
  reason: 'hostPath volumes',
  find({ spec: { volumes = [] } }) {
    const names = volumes.filter(({ hostPath }) => hostPath !== undefined).map(({ name }) => name);
    return names.length === 0 ? undefined : counted('volume', names);
  },
};

const hostPorts: PodCheck = {
  reason: 'hostPort',
  find(pod) {
    const taken = ({ ports = [] }: Container): readonly string[] =>
      ports.flatMap(({ hostPort = 0 }) => (hostPort === 0 ? [] : [String(hostPort)]));
    const names = containersWhere(pod, (container) => taken(container).length > 0);
    const ports = sorted(containersOf(pod.spec).flatMap(taken));
    return names.length === 0
      ? undefined
      : `${counted('container', names)} ${names.length === 1 ? 'uses' : 'use'} ${plural('hostPort', ports)} ${ports.join(', ')}`;
  },
};

const probeHosts: PodCheck = {
  reason: 'probe or lifecycle host',
  since: 34,
  find(pod) {
    const hosts = ({ lifecycle, livenessProbe, readinessProbe, startupProbe }: Container): readonly string[] =>
      [livenessProbe, readinessProbe, startupProbe, lifecycle?.postStart, lifecycle?.preStop]
        .flatMap((handler) => [handler?.httpGet?.host, handler?.tcpSocket?.host])
        .filter((host): host is string => host !== undefined && host !== '');
    const names = sorted(containersWhere(pod, (container) => hosts(container).length > 0));
    const all = sorted(containersOf(pod.spec).flatMap(hosts));
    return names.length === 0
      ? undefined
      : `${counted('container', names)} ${names.length === 1 ? 'uses' : 'use'} ${counted('probe or lifecycle host', all)}`;
  },
};

const privileged: PodCheck = {
  reason: 'privileged',
  find(pod) {
    const names = containersWhere(pod, ({ securityContext }) => securityContext?.privileged === true);
    return names.length === 0
      ? undefined
      : `${counted('container', names)} must not set securityContext.privileged=true`;
  },
};

/** If `lenient`, pods with their own user namespace can use any procMount type. */
export function procMount(lenient: boolean): PodCheck {
  return {
    reason: 'procMount',
    find(pod, version) {
      if (lenient && usesUserNamespace(pod, version)) return undefined;
      const mountOf = ({ securityContext }: Container): string => securityContext?.procMount ?? 'Default';
      const names = containersWhere(pod, (container) => mountOf(container) !== 'Default');
      const kinds = sorted(containersOf(pod.spec).map(mountOf)).filter((kind) => kind !== 'Default');
      return names.length === 0
        ? undefined
        : `${counted('container', names)} must not set securityContext.procMount to ${quoted(kinds)}`;
    },
  };
}

const seLinux: PodCheck = {
  reason: 'seLinuxOptions',
  find(pod, version) {
    const types = [
      '',
      'container_t',
      'container_init_t',
      'container_kvm_t',
      ...(version >= 31 ? ['container_engine_t'] : []),
    ];
    const { text, values } = settersOf(
      pod,
      ({ seLinuxOptions: { role = '', type = '', user = '' } = {} }) => JSON.stringify([type, user, role]),
      (value) => {
        const [type, user, role] = JSON.parse(value) as readonly [string, string, string];
        return types.includes(type) && user === '' && role === '';
      },
    );
    if (text === undefined) return undefined;
    const all = values.map((value) => JSON.parse(value) as readonly [string, string, string]);
    const bad = sorted(all.map(([type]) => type)).filter((type) => !types.includes(type));
    const what = [
      ...(bad.length === 0 ? [] : [counted('type', bad)]),
      ...(all.some(([, user]) => user !== '') ? ['user may not be set'] : []),
      ...(all.some(([, , role]) => role !== '') ? ['role may not be set'] : []),
    ];
    return `${text} set forbidden securityContext.seLinuxOptions: ${what.join('; ')}`;
  },
};

const seccompAnnotations: PodCheck = {
  reason: 'seccompProfile',
  until: 19,
  find({ annotations, spec }) {
    const keys = [
      'seccomp.security.alpha.kubernetes.io/pod',
      ...containersOf(spec).map(({ name }) => `container.seccomp.security.alpha.kubernetes.io/${name}`),
    ];
    const bad = keys
      .filter((key) => Object.hasOwn(annotations, key))
      .filter((key) => !/^(runtime\/default$|docker\/default$|localhost\/)/.test(annotations[key] ?? ''))
      .map((key) => `${key}="${annotations[key]}"`);
    return bad.length === 0 ? undefined : `forbidden ${plural('annotation', bad)} ${sorted(bad).join(', ')}`;
  },
};

/** Describes the forbidden values of `seccompProfile.type`. An unset field is allowed. */
export function forbiddenSeccomp(pod: CheckedPod): string | undefined {
  const { text, values } = settersOf(
    pod,
    ({ seccompProfile }) => seccompProfile?.type,
    (type) => profileTypes.includes(type),
  );
  return text === undefined
    ? undefined
    : `${text} must not set securityContext.seccompProfile.type to ${quoted(values)}`;
}

export const seccompField: PodCheck = { reason: 'seccompProfile', since: 19, find: forbiddenSeccomp };

/** The allowed namespaced sysctls, each with the Kubernetes minor version that first allowed it. */
const allowedSysctls: Readonly<Record<string, number>> = {
  'kernel.shm_rmid_forced': 0,
  'net.ipv4.ip_local_port_range': 0,
  'net.ipv4.ip_local_reserved_ports': 27,
  'net.ipv4.ip_unprivileged_port_start': 0,
  'net.ipv4.ping_group_range': 0,
  'net.ipv4.tcp_fin_timeout': 29,
  'net.ipv4.tcp_keepalive_intvl': 29,
  'net.ipv4.tcp_keepalive_probes': 29,
  'net.ipv4.tcp_keepalive_time': 29,
  'net.ipv4.tcp_notsent_lowat': 37,
  'net.ipv4.tcp_rmem': 32,
  'net.ipv4.tcp_slow_start_after_idle': 37,
  'net.ipv4.tcp_syncookies': 0,
  'net.ipv4.tcp_wmem': 32,
};

const sysctls: PodCheck = {
  reason: 'forbidden sysctls',
  find({ spec }, version) {
    const isAllowed = (name: string): boolean =>
      Object.hasOwn(allowedSysctls, name) && (allowedSysctls[name] ?? 0) <= version;
    const names = (spec.securityContext?.sysctls ?? []).map(({ name }) => name).filter((name) => !isAllowed(name));
    return names.length === 0 ? undefined : names.join(', ');
  },
};

const hostProcess: PodCheck = {
  reason: 'hostProcess',
  find(pod) {
    const { text } = settersOf(
      pod,
      ({ windowsOptions }) => (windowsOptions?.hostProcess === true ? 'true' : undefined),
      () => false,
    );
    return text === undefined ? undefined : `${text} must not set securityContext.windowsOptions.hostProcess=true`;
  },
};

/** Violations are reported in this order. */
export const baselineChecks: readonly PodCheck[] = [
  appArmor,
  addedCapabilities,
  hostNamespaces,
  hostPaths,
  hostPorts,
  probeHosts,
  privileged,
  procMount(true),
  seLinux,
  seccompAnnotations,
  seccompField,
  sysctls,
  hostProcess,
];
