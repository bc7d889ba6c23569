import type { agentParts } from '@berth/node-agent';
import type { Store, TxnRequest, TxnResponse } from '@berth/store';
import type { VirtualWorld } from '@berth/world';
import type { Host, SimProcess } from '../machine/host.ts';
import type { Network } from '../machine/network.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { VolumeWorld } from '../volumes/volume-world.ts';

export const clusterSettings = {
  podCidr: '10.244.0.0/16',
  // With few addresses, concurrent allocations collide.
  serviceCidr: '10.96.0.0/28',
  clusterDomain: 'cluster.local',
} as const;

/** What the hosts report to the invariants. */
export interface HostObserver {
  storeOpened(server: string, store: Store): void;
  proposed(request: TxnRequest): void;
  acknowledged(request: TxnRequest, response: TxnResponse): void;
  /** The store has reported that the transaction was certainly not applied. */
  rejected(request: TxnRequest): void;
  containerStarted(node: string, container: agentParts.ContainerRecord): void;
  /** The agent signals or removes a running container. */
  containerStopping(node: string, container: agentParts.ContainerRecord, how: { readonly isKilled: boolean }): void;
  /** `key` is `Kind/namespace/name`. */
  configReceived(node: string, key: string): void;
  /** A process has failed in a way that no fault explains. */
  crashed(host: string, error: unknown): void;
  logged(host: string, level: 'info' | 'warn' | 'error', fields: object, message: string): void;
}

/** What all hosts of a run share. */
export interface Environment {
  readonly virtual: VirtualWorld;
  readonly network: Network;
  readonly scenario: Scenario;
  readonly observer: HostObserver;
  /** Absent unless the scenario has a database. */
  readonly volumes?: VolumeWorld | undefined;
}

/** A machine with the process of a server or an agent. */
export interface ClusterHost {
  readonly host: Host;
  readonly process: SimProcess | undefined;
  start(): void;
  kill(): void;
  /** Call after `kill`. Drops what the machine holds only in memory. */
  losePower(): void;
}

/** A logger for the product that passes every entry to the observer. */
export function logOf(host: string, observer: Pick<HostObserver, 'logged'>): agentParts.Log {
  const at =
    (level: 'info' | 'warn' | 'error') =>
    (fields: object | string, message = ''): void =>
      typeof fields === 'string'
        ? observer.logged(host, level, {}, fields)
        : observer.logged(host, level, fields, message);
  const log = { debug: () => undefined, info: at('info'), warn: at('warn'), error: at('error'), child: () => log };
  return log;
}
