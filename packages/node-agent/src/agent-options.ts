import type { Taint } from '@berth/api';
import type { RebootOptions } from '@berth/upgrade';
import type { World } from '@berth/world';
import type { NamedDevice } from './device/device-inventory.ts';
import type { ImageCleaningOptions } from './image/image-cleaner.ts';
import type { ResourceList } from './node/node-resources.ts';
import type { LogRetention } from './retained-logs/log-retention.ts';

/** The agent's configuration. `parseAgentOptions` builds it from command-line flags. */
export interface AgentOptions {
  /** The node name: a DNS-1123 subdomain of at most 50 characters. */
  readonly name: string;
  /** Absolute path for the node identity and disk-backed volumes. */
  readonly dataDir: string;
  /** A new node gets a loop file for its volumes, unless they have reflinks. */
  readonly wantsLoopFile?: boolean;
  readonly reboot?: RebootOptions;
  /** Absolute path for memory-backed volumes and the checkpoint. A tmpfs is mounted there if it is not one already. */
  readonly runtimeDir: string;
  /** Server URLs (`https://host:port`). Needed only to join; afterwards the agent remembers the servers. */
  readonly servers: readonly string[];
  readonly token: string | undefined;
  /** The node's address. Defaults to the source address of the default route. */
  readonly nodeIp: string | undefined;
  /** Where IPv6 clients reach the ingress proxy, in canonical form. */
  readonly nodeIpv6?: string;
  /** Assigns the address to the node's bridge, so that several nodes can run on one host. */
  readonly createNodeIp: boolean;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  readonly providerId?: string | undefined;
  /** A duration, as the annotation of the Node has it. */
  readonly removeAfter?: string | undefined;
  readonly engineSocket: string;
  /** Absolute path where CSI drivers put their sockets and mount volumes. Drivers expect `/var/lib/kubelet`. */
  readonly kubeletDir: string;
  /**
   * For an agent in a container: a process in the engine's mount namespace. Such an agent also needs the host's PID and
   * network namespaces. Undefined if the agent sees the host's files directly.
   */
  readonly machinePid: number | undefined;
  readonly reserved: ResourceList;
  /** Devices that pods can request. */
  readonly devices: readonly NamedDevice[];
  readonly podsMax: number;
  /** The number of sandboxes that are started in advance. The default is 2. */
  readonly spareSandboxes?: number;
  /** The PID limit per pod. 0 means no limit; the default is a fraction of the host's limit. */
  readonly podPidsMax?: number;
  /** Pods are evicted while less memory is available. 0 disables that; the default is 100 MiB. */
  readonly evictionMemoryBytes?: number;
  /** The time for stopping all pods when the host shuts down. 0 leaves them running; the default is a minute. */
  readonly shutdownGraceMs?: number;
  /** After a boot without a server, pods start from the disk if the last contact is at most this long ago. */
  readonly offlineStartMs?: number | undefined;
  /** A private image that is on the node is used only by pods that have credentials for it. */
  readonly verifiesImageCredentials?: boolean;
  readonly imageCleaning: ImageCleaningOptions;
  /** `host:port` on a loopback address; undefined = none. */
  readonly metricsListen: string | undefined;
  /** The HTTPS port for monitoring tools, on the node's address. Disabled if absent. */
  readonly kubeletPort?: number | undefined;
  /** Absolute path under which container logs are written, in `pods` and `containers`. Disabled if absent. */
  readonly containerLogDir?: string | undefined;
  readonly logRetention?: LogRetention;
  /** The disk space for the requests of the ingress proxy. */
  readonly requestLogBytes?: number;
  /** How long the data of deleted volumes, and data that a restore has replaced, stays. */
  readonly volumeRetentionMs?: number;
  readonly logLevel: LogLevel;
  readonly world?: World;
}

export const logLevels = ['trace', 'debug', 'info', 'warn', 'error', 'silent'] as const;
export type LogLevel = (typeof logLevels)[number];
