import { type Container, type EngineSettings, engineSettingsOf, type Pod } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { cgroupsOfCopies, parentCgroupName, podCgroupName } from '../cgroup/pod-cgroups.ts';
import { containerDevices } from '../device/device-allocator.ts';
import type { Device, DeviceInventory } from '../device/device-inventory.ts';
import type { BindMount, ContainerSpec, DeviceMapping, NamespaceChoice } from '../engine/container-spec.ts';
import type { Engine } from '../engine/engine.ts';
import { messageOf } from '../engine/engine-error.ts';
import { ownerOfPod } from '../image/image-ownership.ts';
import { formatHostPorts, hostPortsOf } from '../network/host-ports.ts';
import type { EngineFacts } from '../node/engine-facts.ts';
import { configHash } from '../pod-model/config-hash.ts';
import {
  containerName,
  identityLabels,
  label,
  type MemberIdentity,
  type NodeScope,
  type SandboxIdentity,
  scopeLabels,
} from '../pod-model/container-identity.ts';
import { type ContainerComposer, type ContainerPlacement, PodStepError } from '../pod-model/pod-ports.ts';
import type { SpecifiedContainer } from '../pod-model/pod-situation.ts';
import { podGraceMs } from '../pod-plan/teardown-plan.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import { isCopyPod } from '../pod-spec/copy-pods.ts';
import type { DownwardApiValues } from '../pod-spec/downward-value.ts';
import { binaryVariables, environmentOf } from '../pod-spec/environment.ts';
import {
  containerPidsMax,
  copyOomScoreAdjust,
  defaultUlimits,
  podCgroupLimits,
  resourceSettings,
} from '../pod-spec/resource-settings.ts';
import { serviceEnvironment } from '../pod-spec/service-environment.ts';
import { expandVariables } from '../pod-spec/variable-expansion.ts';
import { hostNetworkArguments } from '../sandbox/sandbox-program.ts';
import { plainSandbox } from '../sandbox/sandbox-spec.ts';
import type { VolumeTools } from '../volume/bind-mount.ts';
import { deliverFiles } from '../volume/file-delivery.ts';
import { podHostname } from '../volume/identity-files.ts';
import { fillFromImage } from '../volume/image-files.ts';
import { type ImageVolumes, imageVolumesOf } from '../volume/image-volumes.ts';
import { binaryStart } from './binary-start.ts';
import {
  blockDevices,
  checkDeviceVolumes,
  containerMounts,
  isAgentOwned,
  recursiveTargets,
} from './container-mounts.ts';
import { withDockerMounts } from './docker-mounts.ts';
import { fileVariables } from './env-files.ts';
import { chosenRuntime } from './runtime-choice.ts';
import { checkSealedMounts } from './sealed-mounts.ts';
import { type NodeProfiles, securityProfiles } from './security-profiles.ts';
import { securitySettings } from './security-settings.ts';
import { fitsSpareSandbox } from './spare-sandbox-fit.ts';
import { strictIds } from './strict-user.ts';
import { seedVolumes } from './volume-seeds.ts';

/** Log retention per container: five files of 10 MiB, the kubelet's defaults. */
const log = { kind: 'file', maxBytes: 10 * 2 ** 20, maxFiles: 5 } as const;

export interface ContainerSpecBuilderOptions extends VolumeTools {
  readonly engine: Engine;
  readonly scope: NodeScope;
  readonly sandboxImage: string;
  /** Whether the engine has a sandbox that was started in advance. */
  readonly hasSpare?: () => boolean;
  /** The ID of an image to use in place of the container's reference, whose tag may have moved. */
  readonly keptImage?: (pod: Pod, container: Container) => Promise<string | undefined>;
  /** Sets the limits of the cgroup of copies, which contains this sandbox. If it rejects, the container is not created. */
  readonly limitCopies: (sandboxId: string) => Promise<void>;
  readonly config: ConfigView;
  readonly engineFacts: EngineFacts;
  readonly inventory: () => DeviceInventory;
  readonly imageVolumes: Pick<ImageVolumes, 'prepare'>;
  readonly profiles: NodeProfiles;
  /** The PID limit per pod. 0 means no limit. */
  readonly podPidsMax: number;
  readonly clusterDomain: () => string;
  readonly services: () => readonly agentV1.ServiceEntry[];
  /** The node's downward API values. The pod's address is added later. */
  readonly facts: () => Omit<DownwardApiValues, 'podIp'>;
}

/** Translates pod specs into container specs for the engine. */
export class ContainerSpecBuilder implements ContainerComposer {
  readonly #options: ContainerSpecBuilderOptions;

  constructor(options: ContainerSpecBuilderOptions) {
    this.#options = options;
  }

  async sandbox(pod: Pod, attempt: number, given: Pick<SandboxIdentity, 'devices' | 'podIp'>): Promise<ContainerSpec> {
    const { scope, sandboxImage, clusterDomain, config, engine, engineFacts, hasSpare, profiles } = this.#options;
    const hostPorts = formatHostPorts(hostPortsOf(pod));
    const runtime = await chosenRuntime(pod, config, engineFacts);
    const identity: SandboxIdentity = { ...podOf(pod), role: 'sandbox', attempt, ...given, hostPorts, runtime };
    const { hostNetwork, hostPID, hostIPC } = pod.spec;
    const plain = plainSandbox(sandboxImage, parentCgroupName(engineFacts.fixed));
    const mayUseSpare = hasSpare?.() === true && runtime === '' && (await fitsSpareSandbox(pod, engine, profiles));
    return {
      ...plain,
      name: containerName(identity),
      labels: identityLabels(scope, identity),
      ...(hostNetwork === true
        ? { arguments: hostNetworkArguments, security: { ...plain.security, addCapabilities: [] } }
        : { hostname: podHostname(pod, clusterDomain()) }),
      ...this.#group(pod),
      ...(hostIPC === true ? { ipc: { kind: 'host' } } : {}),
      ...(hostPID === true ? { pid: { kind: 'host' } } : {}),
      sysctls: ipcSysctls(pod),
      ...(mayUseSpare ? { mayUseSpare } : {}),
    };
  }

  /** Under SELinux, containers may use only files with their label. The agent has it set on its own files alone. */
  #labelled(pod: Pod, container: Container, mount: BindMount): BindMount {
    const { config, profiles } = this.#options;
    const needsLabel = profiles.features.includes('selinux') && isAgentOwned(pod, container, mount.target, config);
    return needsLabel ? { ...mount, relabel: true } : mount;
  }

  /** Containers that share pod-level resources get a cgroup of their own below the parent of all pods. */
  #group(pod: Pod): Pick<ContainerSpec, 'cgroupParent'> {
    const { config, engineFacts } = this.#options;
    const cgroups = isCopyPod(pod, config) ? cgroupsOfCopies(engineFacts.fixed) : engineFacts.fixed;
    if (podCgroupLimits(pod) === undefined) return { cgroupParent: parentCgroupName(cgroups) };
    return { cgroupParent: podCgroupName(pod.metadata.uid ?? '', cgroups) };
  }

  async container(pod: Pod, container: SpecifiedContainer, place: ContainerPlacement): Promise<ContainerSpec> {
    const { engine, scope, directories, access, config, facts, inventory, services } = this.#options;
    const { architecture, memoryBytes: nodeMemoryBytes } = this.#options.engineFacts.fixed;
    const { spec } = container;
    const image = (await this.#options.keptImage?.(pod, spec)) ?? spec.image ?? '';
    const { attempt, sandboxId, podIp, runtime, targetId } = place;
    const isCopy = isCopyPod(pod, config);
    if (isCopy) await this.#options.limitCopies(sandboxId);
    const sources = { config, facts: { ...facts(), podIp }, services: serviceEnvironment(pod, services()) };
    const environment = environmentOf(pod, spec, { ...sources, files: await fileVariables(this.#options, pod, spec) });
    const expand = (text: string) => expandVariables(text, (name) => environment.get(name));
    const identity = memberIdentity(pod, container, place);
    const stopSignal = spec.lifecycle?.stopSignal;
    const settings = engineSettings(pod, spec.name);
    const { devices = [], fill = [], init, seeds = {} } = settings;
    const ulimits = { ...defaultUlimits(place.openFilesMax), ...settings.ulimits };
    checkDeviceVolumes(pod, spec, devices);
    await checkSealedMounts(this.#options, config, pod, spec);
    for (const { name, reference } of imageVolumesOf(pod, spec))
      await this.#options.imageVolumes.prepare(pod.metadata.uid ?? '', name, reference);
    const request = { engine, access, directories, image, labels: scopeLabels(scope) };
    await seedVolumes({ ...request, config, owner: ownerOfPod(pod, config) }, pod, seeds);
    await deliverFiles(this.#options, pod, spec, settings.files ?? {});
    const allMounts = [...(await containerMounts(this.#options, pod, spec, attempt, environment))];
    for (const mount of allMounts)
      if (fill.includes(mount.target) && !mount.readOnly) await fillFromImage(request, mount);
    const start = entry(spec.command?.map(expand), spec.args?.map(expand));
    const binary = binaryVariables(pod, spec, config, environment);
    if (binary.size > 0) {
      const wanted = { image, ...start, searchPath: environment.get('PATH') };
      const replaced = await binaryStart(
        { architecture, directories, engine },
        pod.metadata.uid ?? '',
        spec.name,
        binary,
        wanted,
      );
      allMounts.push(...replaced.mounts);
      Object.assign(start, replaced.start);
    }
    const isDevice = ({ target }: BindMount): boolean => devices.includes(target);
    const imageUser =
      needsImageUser(pod, container) || settings.group !== undefined
        ? ((await engine.inspectImage(image))?.user ?? '')
        : '';
    const plain = await this.#restricted(pod, spec, {
      name: containerName(identity),
      image,
      labels: identityLabels(scope, identity),
      ...start,
      environment: [...environment].map(([name, value]) => `${name}=${value}`),
      ...(spec.workingDir === undefined || spec.workingDir === '' ? {} : { workingDir: spec.workingDir }),
      network: { kind: 'container', containerId: sandboxId },
      ipc: pod.spec.hostIPC === true ? { kind: 'host' } : { kind: 'container', containerId: sandboxId },
      pid: targetId === undefined ? processNamespace(pod, sandboxId) : { kind: 'container', containerId: targetId },
      mounts: allMounts.filter((mount) => !isDevice(mount)).map((mount) => this.#labelled(pod, spec, mount)),
      ...deviceSettings(
        [...allMounts.filter(isDevice).map(deviceMapping), ...(await blockDevices(this.#options, pod, spec))],
        containerDevices(pod, spec, place.devices, inventory()),
      ),
      ...this.#group(pod),
      ...(runtime === '' ? {} : { runtime }),
      ...(init === undefined ? {} : { init }),
      ...(Object.keys(ulimits).length === 0 ? {} : { ulimits }),
      security: {
        ...securitySettings(pod, spec, imageUser, settings),
        ...(await securityProfiles(pod, spec, this.#options.profiles)),
      },
      pidsMax: containerPidsMax(pod, this.#options.podPidsMax),
      resources: {
        ...resourceSettings(pod, spec, nodeMemoryBytes),
        ...(isCopy && { oomScoreAdjust: copyOomScoreAdjust }),
      },
      terminal: { tty: spec.tty ?? false, stdin: spec.stdin ?? false, stdinOnce: spec.stdinOnce ?? false },
      ...(stopSignal === undefined ? {} : { stopSignal }),
      stopTimeoutSeconds: podGraceMs(pod) / 1000,
      sysctls: {},
      log,
    });
    return await withDockerMounts({ ...request, config }, pod, spec, plain);
  }

  /** Applies `recursiveReadOnly` and strict groups, and records the results in labels for the container's status. */
  async #restricted(pod: Pod, container: Container, spec: ContainerSpec): Promise<ContainerSpec> {
    const { engine, engineFacts, scope } = this.#options;
    const isSupported = engineFacts.current.recursiveReadOnlyRuntimes?.includes(spec.runtime ?? '') === true;
    const targets = recursiveTargets(container, { isSupported });
    const mounts = spec.mounts.map(
      (mount): BindMount => (targets.includes(mount.target) ? { ...mount, recursiveReadOnly: true } : mount),
    );
    const labels = { ...spec.labels, [label.recursiveReadOnly]: String(targets.length > 0) };
    if (pod.spec.securityContext?.supplementalGroupsPolicy !== 'Strict') return { ...spec, mounts, labels };
    const ids = await strictIds({ engine, image: spec.image, labels: scopeLabels(scope) }, spec.security);
    const security = { ...spec.security, user: ids.slice(0, 2).join(':'), supplementalGroups: ids.slice(1) };
    return { ...spec, mounts, security, labels: { ...labels, [label.user]: ids.join() } };
  }
}

function deviceMapping({ readOnly, source, target }: BindMount): DeviceMapping {
  return { source, target, ...(readOnly && { permissions: 'r' }) };
}

/** Combines the devices that the pod names with the node devices allocated to it. */
function deviceSettings(
  named: readonly DeviceMapping[],
  given: readonly Device[],
): Pick<ContainerSpec, 'cdiDevices' | 'devices' | 'gpus'> {
  const files = given.flatMap((device) => (device.kind === 'files' ? device.paths : []));
  const devices = [...named, ...[...new Set(files)].map((path) => ({ source: path, target: path }))];
  const gpus = given.flatMap((device) => (device.kind === 'gpu' ? [device] : []));
  const cdiDevices = given.flatMap((device) => (device.kind === 'cdi' ? [device.name] : []));
  return {
    ...(cdiDevices.length === 0 ? {} : { cdiDevices: [...new Set(cdiDevices)] }),
    ...(devices.length === 0 ? {} : { devices }),
    ...(gpus[0] === undefined ? {} : { gpus: { driver: gpus[0].driver, ids: gpus.map(({ id }) => id) } }),
  };
}

function engineSettings(pod: Pod, container: string): EngineSettings {
  try {
    return engineSettingsOf(pod, container);
  } catch (error) {
    throw new PodStepError('CreateContainerConfigError', messageOf(error), { cause: error });
  }
}

function podOf(pod: Pod): Pick<SandboxIdentity, 'uid' | 'namespace' | 'pod'> {
  const { uid = '', namespace = '', name = '' } = pod.metadata;
  return { uid, namespace, pod: name };
}

function memberIdentity(pod: Pod, { spec, role }: SpecifiedContainer, place: ContainerPlacement): MemberIdentity {
  const { attempt, sandboxId, backoffSeconds } = place;
  return { ...podOf(pod), role, container: spec.name, attempt, sandboxId, backoffSeconds, hash: configHash(spec) };
}

/** `command` replaces the image's entry point and its arguments; `args` alone replaces the arguments. */
function entry(
  command: readonly string[] | undefined,
  args: readonly string[] | undefined,
): Pick<ContainerSpec, 'entrypoint' | 'arguments'> {
  const hasCommand = command !== undefined && command.length > 0;
  const hasArgs = args !== undefined && args.length > 0;
  return {
    ...(hasCommand ? { entrypoint: command } : {}),
    ...(hasArgs ? { arguments: args } : hasCommand ? { arguments: [] } : {}),
  };
}

function processNamespace(pod: Pod, sandboxId: string): NamespaceChoice | { readonly kind: 'own' } {
  if (pod.spec.hostPID === true) return { kind: 'host' };
  return pod.spec.shareProcessNamespace === true ? { kind: 'container', containerId: sandboxId } : { kind: 'own' };
}

/** IPC sysctls are set on the sandbox. Network sysctls are set when the pod network is attached. */
function ipcSysctls(pod: Pod): Readonly<Record<string, string>> {
  const all = pod.spec.securityContext?.sysctls ?? [];
  return Object.fromEntries(all.filter(({ name }) => !name.startsWith('net.')).map(({ name, value }) => [name, value]));
}

/** True if the pod sets `runAsGroup` or `runAsNonRoot` without `runAsUser`. */
function needsImageUser(pod: Pod, { spec }: SpecifiedContainer): boolean {
  const { runAsGroup, runAsNonRoot, runAsUser } = { ...pod.spec.securityContext, ...spec.securityContext };
  return runAsUser === undefined && (runAsNonRoot === true || runAsGroup !== undefined);
}
