import type Docker from 'dockerode';
import type { BindMount, ContainerLimits, ContainerSpec, DeviceMapping, NamespaceChoice } from './container-spec.ts';

/** The body of Docker's `POST /containers/create` for a container of ours. */
export function dockerContainerBody(spec: ContainerSpec): Docker.ContainerCreateOptions {
  return {
    name: spec.name,
    Image: spec.image,
    Labels: { ...spec.labels },
    Env: [...spec.environment],
    Tty: spec.terminal.tty,
    OpenStdin: spec.terminal.stdin,
    StdinOnce: spec.terminal.stdinOnce,
    User: spec.security.user,
    // The image's own health check would run beside the pod's probes.
    Healthcheck: { Test: ['NONE'] },
    ...(spec.hostname === undefined ? {} : { Hostname: spec.hostname }),
    ...(spec.workingDir === undefined ? {} : { WorkingDir: spec.workingDir }),
    ...(spec.entrypoint === undefined ? {} : { Entrypoint: [...spec.entrypoint] }),
    ...(spec.arguments === undefined ? {} : { Cmd: [...spec.arguments] }),
    ...(spec.stopSignal === undefined ? {} : { StopSignal: spec.stopSignal }),
    // Applies when the engine itself shuts down. The default would be 10 s.
    ...(spec.stopTimeoutSeconds === undefined ? {} : { StopTimeout: spec.stopTimeoutSeconds }),
    HostConfig: hostConfig(spec),
  };
}

function hostConfig(spec: ContainerSpec): Docker.HostConfig {
  const { security, resources } = spec;
  const { appArmor, seccomp } = security;
  const requests = deviceRequests(spec);
  return {
    NetworkMode: namespaceMode(spec.network),
    IpcMode: spec.ipc.kind === 'container' ? namespaceMode(spec.ipc) : spec.ipc.kind,
    PidMode: spec.pid.kind === 'own' ? '' : namespaceMode(spec.pid),
    Mounts: spec.mounts.filter((mount) => !isRelabelled(mount)).map(mountBody),
    ...(spec.mounts.some(isRelabelled) ? { Binds: spec.mounts.filter(isRelabelled).map(bindText) } : {}),
    ...(spec.tmpfs && {
      Tmpfs: Object.fromEntries(Object.entries(spec.tmpfs).map(([path, options]) => [path, options.join(',')])),
    }),
    Privileged: security.privileged,
    CapAdd: [...security.addCapabilities],
    CapDrop: [...security.dropCapabilities],
    GroupAdd: security.supplementalGroups.map(String),
    ReadonlyRootfs: security.readOnlyRoot,
    SecurityOpt: [
      ...(security.noNewPrivileges ? ['no-new-privileges'] : []),
      ...(seccomp === 'default' ? [] : [`seccomp=${seccomp === 'unconfined' ? seccomp : seccomp.json}`]),
      ...(appArmor === 'default' ? [] : [`apparmor=${appArmor === 'unconfined' ? appArmor : appArmor.name}`]),
      ...security.seLinux.map((part) => `label=${part}`),
    ],
    Sysctls: { ...spec.sysctls },
    ...dockerLimits(resources),
    ...(spec.cgroupParent === undefined ? {} : { CgroupParent: spec.cgroupParent }),
    ...((spec.pidsMax ?? 0) === 0 ? {} : { PidsLimit: spec.pidsMax }),
    OomScoreAdj: resources.oomScoreAdjust,
    ...(spec.runtime === undefined ? {} : { Runtime: spec.runtime }),
    ...(spec.init === true ? { Init: true } : {}),
    ...(spec.ulimits === undefined
      ? {}
      : { Ulimits: Object.entries(spec.ulimits).map(([Name, { hard, soft }]) => ({ Name, Soft: soft, Hard: hard })) }),
    ...(spec.devices === undefined ? {} : { Devices: spec.devices.map(deviceBody) }),
    ...(requests.length === 0 ? {} : { DeviceRequests: requests }),
    RestartPolicy: { Name: 'no' },
    LogConfig:
      spec.log.kind === 'none'
        ? { Type: 'none', Config: {} }
        : {
            // Unlike `json-file` it keeps every byte. The agent reads its files itself, see docker-logs.ts.
            Type: 'local',
            Config: { 'max-size': String(spec.log.maxBytes), 'max-file': String(spec.log.maxFiles), compress: 'false' },
          },
  };
}

/** Setting MemorySwap equal to Memory disables swap, so that the memory limit is strict. */
export function dockerLimits({ cpuQuotaMicros, cpuShares, memoryBytes }: ContainerLimits): Docker.HostConfig {
  return {
    CpuShares: cpuShares,
    ...(cpuQuotaMicros === 0 ? {} : { CpuPeriod: 100_000, CpuQuota: cpuQuotaMicros }),
    ...(memoryBytes === 0 ? {} : { Memory: memoryBytes, MemorySwap: memoryBytes }),
  };
}

function namespaceMode(choice: NamespaceChoice): string {
  return choice.kind === 'host' ? 'host' : `container:${choice.containerId}`;
}

function deviceRequests({ cdiDevices, gpus }: ContainerSpec): Docker.DeviceRequest[] {
  return [
    ...(gpus === undefined ? [] : [{ Driver: gpus.driver, DeviceIDs: [...gpus.ids], Capabilities: [['gpu']] }]),
    ...(cdiDevices === undefined ? [] : [{ Driver: 'cdi', DeviceIDs: [...cdiDevices] }]),
  ];
}

function deviceBody({ permissions = 'rwm', source, target }: DeviceMapping): Docker.DeviceMapping {
  return { PathOnHost: source, PathInContainer: target, CgroupPermissions: permissions };
}

/** Only Docker's older syntax can ask for a label, and it cannot express a path with a colon. */
function isRelabelled({ relabel, source, target }: BindMount): boolean {
  return relabel === true && !`${source}${target}`.includes(':');
}

function bindText({ propagation, readOnly, source, target }: BindMount): string {
  const options = [readOnly ? 'ro' : 'rw', 'z', ...(propagation === 'rprivate' ? [] : [propagation])];
  return `${source}:${target}:${options.join(',')}`;
}

function mountBody(mount: BindMount): Docker.MountSettings {
  // Private is the default. Docker rejects it if given explicitly for a path inside or above its root, such as `/`.
  const propagation = (mount.propagation === 'rprivate' ? '' : mount.propagation) as Docker.MountPropagation;
  // As in Kubernetes, submounts keep their own read-only setting by default.
  const recursion = mount.recursiveReadOnly ? { ReadOnlyForceRecursive: true } : { ReadOnlyNonRecursive: true };
  return {
    Type: 'bind',
    Source: mount.source,
    Target: mount.target,
    ReadOnly: mount.readOnly,
    BindOptions: { Propagation: propagation, ...(mount.readOnly ? recursion : {}) },
  };
}
