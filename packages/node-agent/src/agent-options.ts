import type { Taint } from '@berth/api';
import type { World } from '@berth/world';
import type { NamedDevice } from './device/device-inventory.ts';
import type { ImageCleaningOptions } from './image/image-cleaner.ts';
import type { ResourceList } from './node/node-resources.ts';

/** Everything an agent is told from outside; `parseAgentOptions` makes it of command line flags. */
export interface AgentOptions {
  /** Of the node; a DNS-1123 subdomain of at most 50 characters. */
  readonly name: string;
  /** Identity, volumes on disk. Absolute. */
  readonly dataDir: string;
  /** Volumes in memory, what is assigned. Absolute; made a tmpfs when it is none. */
  readonly runtimeDir: string;
  /** `https://host:port`; needed to join, afterwards the servers are known. */
  readonly servers: readonly string[];
  readonly token: string | undefined;
  /** The node's address; by default the one that leads out of the machine. */
  readonly nodeIp: string | undefined;
  /** Gives the address to the node's bridge, for several nodes on one machine. */
  readonly createNodeIp: boolean;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  readonly engineSocket: string;
  /** Where storage drivers look for their sockets and mount volumes. Absolute; they are written for `/var/lib/kubelet`. */
  readonly kubeletDir: string;
  /**
   * A process that sees the files the engine sees, for an agent in a container (which then needs the machine's process and network namespaces);
   * undefined when the agent sees them itself.
   */
  readonly machinePid: number | undefined;
  readonly reserved: ResourceList;
  /** Devices that pods can ask for. */
  readonly devices: readonly NamedDevice[];
  readonly podsMax: number;
  /** Processes and threads of one pod; 0 = no limit, absent = a part of the machine's limit. */
  readonly podPidsMax?: number;
  /** A private image that is on the node is used only by pods that have credentials for it. */
  readonly verifiesImageCredentials?: boolean;
  readonly imageCleaning: ImageCleaningOptions;
  /** `host:port` on a loopback address; undefined = none. */
  readonly metricsListen: string | undefined;
  /** The HTTPS port for monitoring tools, at the node's address; absent = none. */
  readonly kubeletPort?: number | undefined;
  /** Absolute: container logs are kept in `pods` and `containers` below it. Absent = no such files. */
  readonly containerLogDir?: string | undefined;
  readonly logLevel: LogLevel;
  readonly world?: World;
}

export const logLevels = ['trace', 'debug', 'info', 'warn', 'error', 'silent'] as const;
export type LogLevel = (typeof logLevels)[number];
