import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkLabels } from '../../meta/v1/object-meta-validation.ts';
import { notSupported } from '../../schema/field-options.ts';
import { checkNoBacksteps } from '../../text/relative-path.ts';
import type { Container } from './container.ts';
import { checkDns, checkHostnameOverride } from './pod-dns-validation.ts';
import { checkPodResources } from './pod-resources-validation.ts';
import type { PodSpec } from './pod-spec.ts';
import { checkOverhead } from './resource-validation.ts';

/** Pod-level validation, shared by pods and templates. */
export function checkPodSpec(spec: PodSpec, errors: FieldErrorList): void {
  checkContainerNames(spec, errors);
  checkInitContainers(spec.initContainers ?? [], errors);
  const volumes = new Set(spec.volumes?.map(({ name }) => name));
  for (const field of ['initContainers', 'containers'] as const) {
    spec[field]?.forEach((container, index) => {
      errors.within(`${field}[${index}]`, () => {
        checkMounts(container, volumes, errors);
        checkDevices(container, spec, errors);
        checkSleepActions(container, spec, errors);
        checkResizePolicy(container, spec, errors);
        checkEnvFiles(container, spec, errors);
        if (container.restartPolicyRules !== undefined && container.restartPolicy === undefined)
          errors.required('restartPolicy', 'must specify restartPolicy when restart rules are used');
      });
    });
  }
  checkHostPorts(spec, 'initContainers', errors);
  checkHostPorts(spec, 'containers', errors);
  checkHostNamespaces(spec, errors);
  checkLabels('nodeSelector', spec.nodeSelector, errors);
  checkDns(spec, errors);
  checkHostnameOverride(spec, errors);
  checkSpread(spec, errors);
  checkOverhead('overhead', spec.overhead, errors);
  checkPodResources(spec, errors);
  spec.ephemeralContainers?.forEach((container, index) => {
    errors.within(`ephemeralContainers[${index}]`, () => checkEnvFiles(container, spec, errors));
  });
  if (spec.os?.name === 'windows') errors.forbidden('os.name', notSupported('Windows nodes'));
}

function checkContainerNames({ initContainers = [], containers = [] }: PodSpec, errors: FieldErrorList): void {
  const names = new Set<string>();
  const lists = [['initContainers', initContainers] as const, ['containers', containers] as const];
  for (const [field, list] of lists) {
    list.forEach(({ name }, index) => {
      if (names.has(name)) errors.duplicate(`${field}[${index}].name`, name);
      names.add(name);
    });
  }
}

/** Only sidecars can have probes and hooks: other init containers run to completion. */
function checkInitContainers(containers: readonly Container[], errors: FieldErrorList): void {
  containers.forEach((container, index) => {
    if (container.restartPolicy === 'Always') return;
    for (const field of ['lifecycle', 'livenessProbe', 'readinessProbe', 'startupProbe'] as const) {
      if (container[field] !== undefined) {
        const rule = 'may not be set for init containers without restartPolicy=Always';
        errors.forbidden(`initContainers[${index}].${field}`, rule);
      }
    }
  });
}

function checkMounts({ volumeMounts = [] }: Container, volumes: ReadonlySet<string>, errors: FieldErrorList): void {
  const paths = new Set<string>();
  volumeMounts.forEach(({ name, mountPath }, index) => {
    if (name !== undefined && name !== '' && !volumes.has(name)) {
      errors.notFound(`volumeMounts[${index}].name`, name);
    }
    if (paths.has(mountPath)) errors.invalid(`volumeMounts[${index}].mountPath`, mountPath, 'must be unique');
    paths.add(mountPath);
  });
}

function checkEnvFiles({ env }: Container, { volumes }: PodSpec, errors: FieldErrorList): void {
  env?.forEach(({ valueFrom }, index) => {
    const name = valueFrom?.fileKeyRef?.volumeName;
    if (!name) return;
    const field = `env[${index}].valueFrom.fileKeyRef.volumeName`;
    const volume = volumes?.find((each) => each.name === name);
    if (volume === undefined) errors.notFound(field, name);
    else if (volume.emptyDir === undefined) errors.invalid(field, name, 'referenced volume must be of type emptyDir');
  });
}

function checkDevices(
  { volumeDevices = [], volumeMounts = [] }: Container,
  spec: PodSpec,
  errors: FieldErrorList,
): void {
  volumeDevices.forEach(({ name = '', devicePath = '' }, index) => {
    if (name === '' || devicePath === '') return;
    errors.within(`volumeDevices[${index}]`, () => {
      const volume = spec.volumes?.find((each) => each.name === name);
      if (volume === undefined) errors.notFound('name', name);
      else if (volume.persistentVolumeClaim === undefined && volume.ephemeral === undefined)
        errors.invalid(
          'name',
          name,
          'can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode',
        );
      const earlier = volumeDevices.slice(0, index);
      if (earlier.some((other) => other.name === name)) errors.invalid('name', name, 'must be unique');
      if (earlier.some((other) => other.devicePath === devicePath))
        errors.invalid('devicePath', devicePath, 'must be unique');
      if (volumeMounts.some((mount) => mount.name === name))
        errors.invalid('name', name, 'must not already exist in volumeMounts');
      if (volumeMounts.some(({ mountPath }) => mountPath === devicePath))
        errors.invalid('devicePath', devicePath, 'must not already exist as a path in volumeMounts');
      const stepUp = checkNoBacksteps(devicePath);
      if (stepUp !== undefined) errors.invalid('devicePath', devicePath, stepUp);
    });
  });
}

/** A sleep longer than the grace period would be cut short. */
function checkSleepActions(
  { lifecycle }: Container,
  { terminationGracePeriodSeconds: grace = 0 }: PodSpec,
  errors: FieldErrorList,
): void {
  for (const hook of ['postStart', 'preStop'] as const) {
    const seconds = lifecycle?.[hook]?.sleep?.seconds;
    if (seconds === undefined || (seconds >= 0 && seconds <= grace)) continue;
    const rule = `must be non-negative and less than terminationGracePeriodSeconds (${grace})`;
    errors.invalid(`lifecycle.${hook}.sleep.seconds`, seconds, rule);
  }
}

function checkResizePolicy(
  { resizePolicy = [], restartPolicy }: Container,
  spec: PodSpec,
  errors: FieldErrorList,
): void {
  const seen = new Set<string>();
  resizePolicy.forEach(({ resourceName, restartPolicy: wanted }, index) => {
    if (seen.has(resourceName)) errors.duplicate(`resizePolicy[${index}]`, resourceName);
    seen.add(resourceName);
    if ([restartPolicy, spec.restartPolicy].includes('Never') && wanted === 'RestartContainer')
      errors.invalid(
        `resizePolicy[${index}].restartPolicy`,
        wanted,
        "must be 'NotRequired' when `restartPolicy` is 'Never'",
      );
  });
}

function checkHostPorts(spec: PodSpec, list: 'containers' | 'initContainers', errors: FieldErrorList): void {
  const { [list]: containers = [], hostNetwork } = spec;
  const taken = new Set<string>();
  containers.forEach(({ ports = [] }, index) => {
    // Init containers run one after the other.
    if (list === 'initContainers') taken.clear();
    ports.forEach(({ hostPort, hostIP = '', protocol, containerPort }, portIndex) => {
      const field = `${list}[${index}].ports[${portIndex}]`;
      if (hostPort === undefined) return;
      if (list === 'containers' && hostNetwork === true && hostPort !== containerPort) {
        errors.invalid(`${field}.hostPort`, hostPort, 'must match `containerPort` when `hostNetwork` is true');
      }
      const place = `${protocol}/${hostIP}/${hostPort}`;
      if (taken.has(place)) errors.duplicate(`${field}.hostPort`, place);
      taken.add(place);
    });
  });
}

function checkHostNamespaces(spec: PodSpec, errors: FieldErrorList): void {
  if (spec.shareProcessNamespace === true && spec.hostPID === true) {
    errors.invalid('shareProcessNamespace', true, 'ShareProcessNamespace and HostPID cannot both be enabled');
  }
  checkHostSysctls(spec, errors);
  if (spec.hostUsers === false) errors.forbidden('hostUsers', notSupported('user namespaces'));
}

/** In a host namespace, a sysctl would affect the whole node. */
function checkHostSysctls({ securityContext, hostNetwork, hostIPC }: PodSpec, errors: FieldErrorList): void {
  securityContext?.sysctls?.forEach(({ name }, index) => {
    const [isShared, flag] = /^net[./]/.test(name) ? [hostNetwork, 'hostNetwork'] : [hostIPC, 'hostIPC'];
    if (isShared === true)
      errors.invalid(`securityContext.sysctls[${index}].name`, name, `may not be specified when '${flag}' is true`);
  });
}

function checkSpread({ topologySpreadConstraints = [] }: PodSpec, errors: FieldErrorList): void {
  const seen = new Map<string, number>();
  topologySpreadConstraints.forEach(({ topologyKey, whenUnsatisfiable }, index) => {
    const pair = `{${topologyKey}, ${whenUnsatisfiable}}`;
    if (seen.has(pair))
      errors.duplicate(`topologySpreadConstraints[${seen.get(pair)}].{topologyKey, whenUnsatisfiable}`, pair);
    seen.set(pair, index);
  });
}
