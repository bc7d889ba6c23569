import { isVersionAtLeast } from '@berth/api';
import type { CgroupFeature, EngineInfo } from './engine.ts';

/** The fields of `GET /info` that the agent reads. */
interface DockerInfo {
  readonly ServerVersion: string;
  readonly ID: string;
  readonly Architecture: string;
  readonly OperatingSystem: string;
  readonly KernelVersion: string;
  readonly NCPU: number;
  readonly MemTotal: number;
  readonly DockerRootDir: string;
  readonly IndexServerAddress?: string;
  readonly CgroupDriver?: string;
  readonly CPUShares?: boolean;
  readonly CpuCfsQuota?: boolean;
  readonly MemoryLimit?: boolean;
  readonly PidsLimit?: boolean;
  readonly Labels?: readonly string[] | null;
  readonly Runtimes?: Readonly<Record<string, { readonly status?: Readonly<Record<string, string>> }>>;
  readonly DefaultRuntime?: string;
  readonly SecurityOptions?: readonly string[] | null;
  readonly DriverStatus?: readonly (readonly string[])[] | null;
  readonly Containerd?: { readonly Address?: string };
  readonly CDISpecDirs?: readonly string[] | null;
  readonly DiscoveredDevices?: readonly { readonly Source: string; readonly ID: string }[];
}

const cgroupFields: readonly (readonly [CgroupFeature, keyof DockerInfo])[] = [
  ['cpu-requests', 'CPUShares'],
  ['cpu-limits', 'CpuCfsQuota'],
  ['memory-limits', 'MemoryLimit'],
  ['process-limits', 'PidsLimit'],
];

/** From this API version on, Docker lists its devices. It omits an empty list. */
const deviceListVersion = '1.50';

export function engineInfoOf(info: DockerInfo, apiVersion: string): EngineInfo {
  return {
    name: 'docker',
    version: info.ServerVersion,
    engineId: info.ID,
    architecture: info.Architecture === 'aarch64' ? 'arm64' : 'amd64',
    operatingSystem: info.OperatingSystem,
    kernelVersion: info.KernelVersion,
    cpus: info.NCPU,
    memoryBytes: info.MemTotal,
    rootDirectory: info.DockerRootDir,
    hasSystemContainerdStore: hasSystemContainerdStore(info),
    reusesLayers: !usesSnapshotter(info),
    defaultRegistry: registryHost(info.IndexServerAddress ?? ''),
    cgroupDriver: info.CgroupDriver ?? 'cgroupfs',
    cgroupParent: /^berth\.dev\/cgroup-parent=(.+)$/m.exec((info.Labels ?? []).join('\n'))?.[1],
    unenforced: cgroupFields.flatMap(([feature, field]) => (info[field] === false ? [feature] : [])),
    runtimes: Object.keys(info.Runtimes ?? {}),
    recursiveReadOnlyRuntimes: recursiveReadOnlyRuntimes(info),
    hasCdi: (info.CDISpecDirs ?? []).length > 0,
    cdiDevices: isVersionAtLeast(apiVersion, deviceListVersion)
      ? (info.DiscoveredDevices ?? []).flatMap(({ ID, Source }) => (Source === 'cdi' ? [ID] : []))
      : undefined,
    securityFeatures: securityFeaturesOf(info.SecurityOptions ?? []),
    hindrances: [
      ...incompatibilitiesOf(info.SecurityOptions ?? []),
      ...(info.DockerRootDir?.startsWith('/var/snap/') ? [snapIncompatibility] : []),
      ...(info.OperatingSystem?.startsWith('Docker Desktop') ? [desktopIncompatibility] : []),
    ],
  };
}

/** The mount option `rro` needs Linux 5.12. Docker passes it on, and lists each runtime's options, from version 25. */
function recursiveReadOnlyRuntimes({ DefaultRuntime = '', KernelVersion, Runtimes }: DockerInfo): readonly string[] {
  const [, major, minor] = /^(\d+)\.(\d+)/.exec(KernelVersion) ?? [];
  const hasKernel = Number(major) * 1000 + Number(minor) >= 5012;
  const featuresOf = (name: string) => Runtimes?.[name]?.status?.['org.opencontainers.runtime-spec.features'];
  return ['', ...Object.keys(Runtimes ?? {})].filter(
    (name) => hasKernel && featuresOf(name || DefaultRuntime)?.includes('"rro"'),
  );
}

/** Engine configurations that cannot run pods. The agent and the engine must share the host's user ID space. */
export function incompatibilitiesOf(securityOptions: readonly string[]): readonly string[] {
  const names = securityFeaturesOf(securityOptions);
  return [
    ...(names.includes('userns')
      ? ['it uses user namespace remapping: remove "userns-remap" from its daemon.json']
      : []),
    ...(names.includes('rootless') ? ['it runs in rootless mode: install Docker Engine system-wide'] : []),
  ];
}

const snapIncompatibility =
  "it is the Docker snap, which cannot access pod files under /var/lib: install Docker Engine from your distribution's or Docker's packages";

const desktopIncompatibility =
  'it is Docker Desktop, whose containers run in a virtual machine: install Docker Engine on Linux itself';

/** The hindrances that affect an agent. `isInEngine` means that the agent runs in a container of the engine. */
export function hindrancesFor(
  { hindrances }: Pick<EngineInfo, 'hindrances'>,
  { dataDir, isInEngine }: { readonly dataDir: string; readonly isInEngine: boolean },
): readonly string[] {
  // The snap does see some other directories, such as /home.
  return hindrances
    .filter((text) => text !== snapIncompatibility || dataDir.startsWith('/var/lib/'))
    .filter((text) => text !== desktopIncompatibility || !isInEngine);
}

/** A containerd that Docker starts itself has its socket below `docker`, and its files below Docker's root. */
function hasSystemContainerdStore(info: DockerInfo): boolean {
  return usesSnapshotter(info) && info.Containerd?.Address?.includes('/docker/') !== true;
}

function usesSnapshotter({ DriverStatus }: DockerInfo): boolean {
  return DriverStatus?.some(([, value]) => value?.startsWith('io.containerd.snapshotter')) === true;
}

function securityFeaturesOf(securityOptions: readonly string[]): readonly string[] {
  return securityOptions.flatMap((option) => /(?:^|,)name=([^,]+)/.exec(option)?.[1] ?? []);
}

/** `host[:port]` of a registry's address, which may be a URL. */
function registryHost(address: string): string {
  return address.replace(/^https?:\/\//, '').split('/')[0] ?? '';
}
