/** Everything the engine is told when it makes a container; free of any engine's own vocabulary. */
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
  /** Only a container that makes its own namespaces may name itself. */
  readonly hostname?: string;
  /** Whose network namespace is used: the machine's, or another container's. */
  readonly network: NamespaceChoice;
  readonly ipc: NamespaceChoice | { readonly kind: 'shareable' };
  readonly pid: NamespaceChoice | { readonly kind: 'own' };
  readonly mounts: readonly BindMount[];
  readonly security: ContainerSecurity;
  readonly resources: ContainerResources;
  readonly terminal: { readonly tty: boolean; readonly stdin: boolean; readonly stdinOnce: boolean };
  readonly stopSignal?: string;
  /** How long the program may take to end when the engine stops itself. */
  readonly stopTimeoutSeconds?: number;
  /** Namespaced kernel settings of IPC, e.g. `kernel.shmmax`. */
  readonly sysctls: Readonly<Record<string, string>>;
  /** Control group in which that of the container is made, in the engine's own form; absent = the engine's choice. */
  readonly parentGroup?: string;
  /** One of the engine's runtimes; absent = its default. */
  readonly runtime?: string;
  /** An init process in front of the program. */
  readonly init?: boolean;
  /** Limits of the processes by name, e.g. `nofile`; -1 is none. */
  readonly ulimits?: Readonly<Record<string, { readonly soft: number; readonly hard: number }>>;
  /** The most processes and threads; absent or 0 = no limit. */
  readonly pidsMax?: number;
  /** Devices of the machine that the container may use. */
  readonly devices?: readonly DeviceMapping[];
  /** GPUs that a runtime of the engine hands over, by their ids. */
  readonly gpus?: { readonly driver: string; readonly ids: readonly string[] };
  readonly log:
    | { readonly kind: 'none' }
    | { readonly kind: 'file'; readonly maxBytes: number; readonly maxFiles: number };
}

export type NamespaceChoice = { readonly kind: 'host' } | { readonly kind: 'container'; readonly containerId: string };

export interface BindMount {
  /** Path on the machine. */
  readonly source: string;
  /** Absolute path inside the container. */
  readonly target: string;
  readonly readOnly: boolean;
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
  /** `name`: of a profile that is loaded on the machine. */
  readonly appArmor: 'default' | 'unconfined' | { readonly name: string };
  /** Parts of the SELinux label, e.g. `level:s0:c100,c200`; an engine without SELinux passes over them. */
  readonly seLinux: readonly string[];
}

/** What can change while a container runs. */
export interface ContainerLimits {
  /** Relative weight; 1024 is one CPU's worth. */
  readonly cpuShares: number;
  /** Microseconds of CPU time in each period of 100 ms; 0 = no limit. */
  readonly cpuQuotaMicros: number;
  /** 0 = no limit. */
  readonly memoryBytes: number;
}

export interface ContainerResources extends ContainerLimits {
  /** 0 to 1000: the higher, the sooner the kernel ends it when memory runs out. */
  readonly oomScoreAdjust: number;
}

export interface DeviceMapping extends Pick<BindMount, 'source' | 'target'> {
  /** What the container may do: read, write, make the node. Absent: all. */
  readonly permissions?: 'r' | 'rwm';
}
