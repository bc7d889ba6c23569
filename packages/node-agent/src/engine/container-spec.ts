/** The engine-independent parameters for creating a container. */
export interface ContainerSpec {
  readonly name: string;
  readonly image: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Replaces the image's entry point when given. */
  readonly entrypoint?: readonly string[];
  /** Replaces the image's arguments when given. */
  readonly arguments?: readonly string[];
  /** `NAME=value`. */
  readonly environment: readonly string[];
  readonly workingDir?: string;
  /** Only a container with its own namespaces can set a hostname. */
  readonly hostname?: string;
  /** For a sandbox: the engine may use one that it has started in advance. */
  readonly mayUseSpare?: true;
  /** The network namespace to join: the host's or another container's. */
  readonly network: NamespaceChoice;
  readonly ipc: NamespaceChoice | { readonly kind: 'shareable' | 'private' };
  readonly pid: NamespaceChoice | { readonly kind: 'own' };
  readonly mounts: readonly BindMount[];
  /** Mount options by path. The engine adds its defaults, and mounts an empty tmpfs at each start. */
  readonly tmpfs?: Readonly<Record<string, readonly string[]>>;
  readonly security: ContainerSecurity;
  readonly resources: ContainerResources;
  readonly terminal: { readonly tty: boolean; readonly stdin: boolean; readonly stdinOnce: boolean };
  readonly stopSignal?: string;
  /** The grace period when the engine itself shuts down. */
  readonly stopTimeoutSeconds?: number;
  /** Namespaced IPC sysctls, e.g. `kernel.shmmax`. */
  readonly sysctls: Readonly<Record<string, string>>;
  /** The parent cgroup, in the format of the engine's cgroup driver. If absent, the engine chooses. */
  readonly cgroupParent?: string;
  /** One of the engine's runtimes; absent = its default. */
  readonly runtime?: string;
  /** Runs an init process as PID 1. */
  readonly init?: boolean;
  /** Resource limits by name, e.g. `nofile`. -1 means unlimited. */
  readonly ulimits?: Readonly<Record<string, { readonly soft: number; readonly hard: number }>>;
  /** The limit of processes and threads. Absent or 0 means no limit. */
  readonly pidsMax?: number;
  /** Host devices that the container may use. */
  readonly devices?: readonly DeviceMapping[];
  /** The IDs of GPUs that an engine runtime exposes to the container. */
  readonly gpus?: { readonly driver: string; readonly ids: readonly string[] };
  /** Devices by their names in the Container Device Interface, e.g. `amd.com/gpu=0`. */
  readonly cdiDevices?: readonly string[];
  readonly log:
    | { readonly kind: 'none' }
    | { readonly kind: 'file'; readonly maxBytes: number; readonly maxFiles: number };
}

export type NamespaceChoice = { readonly kind: 'host' } | { readonly kind: 'container'; readonly containerId: string };

export interface BindMount {
  /** The path on the host. */
  readonly source: string;
  /** Absolute path inside the container. */
  readonly target: string;
  readonly readOnly: boolean;
  /** The mounts below it are read-only too. */
  readonly recursiveReadOnly?: true;
  readonly propagation: 'rprivate' | 'rslave' | 'rshared';
  /** The engine gives the source the SELinux label that containers may use. */
  readonly relabel?: true;
}

export interface ContainerSecurity {
  /** `user` or `user:group`, as numbers or as names in the image; empty for the image's choice. */
  readonly user: string;
  readonly supplementalGroups: readonly (number | string)[];
  readonly privileged: boolean;
  readonly addCapabilities: readonly string[];
  readonly dropCapabilities: readonly string[];
  readonly readOnlyRoot: boolean;
  readonly noNewPrivileges: boolean;
  /** `json`: the content of a profile. */
  readonly seccomp: 'default' | 'unconfined' | { readonly json: string };
  /** `name` refers to a profile that is loaded on the host. */
  readonly appArmor: 'default' | 'unconfined' | { readonly name: string };
  /** Parts of the SELinux label, e.g. `level:s0:c100,c200`. An engine without SELinux ignores them. */
  readonly seLinux: readonly string[];
}

/** The limits that can change while a container runs. */
export interface ContainerLimits {
  /** Relative weight; 1024 is one CPU's worth. */
  readonly cpuShares: number;
  /** Microseconds of CPU time in each period of 100 ms; 0 = no limit. */
  readonly cpuQuotaMicros: number;
  /** 0 = no limit. */
  readonly memoryBytes: number;
}

export interface ContainerResources extends ContainerLimits {
  /** 0 to 1000. The OOM killer picks higher values first. */
  readonly oomScoreAdjust: number;
}

export interface DeviceMapping extends Pick<BindMount, 'source' | 'target'> {
  /** The cgroup device permissions (read, write, mknod). Defaults to all. */
  readonly permissions?: 'r' | 'rwm';
}
