import { barrierTimeoutMs } from '@berth/api';
import type { agentV1, sectionV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { NetworkUpdate } from '../network/network-update.ts';
import { ServiceIndex } from '../network/service-index.ts';
import type { ServedAddresses } from '../pod-model/pod-ports.ts';
import type { ReportQueue } from './report-queue.ts';

export interface EndpointDrainOptions {
  readonly nodeName: string;
  readonly reports: Pick<ReportQueue, 'barrier'>;
  readonly world: Pick<World, 'clock'>;
}

/** A removal that no pod has asked about is forgotten after this many timeouts. */
const removalTimeouts = 2;

/** The term for an endpoint whose pod is ready itself. Some Services also list pods that are not. */
const servingTerm = (ip: string): string => `serving ${ip}`;

const readyAddresses = ({ ports }: agentV1.ServiceEntry, nodeName: string): readonly string[] =>
  ports
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ nodeName: node, ready, terminating }) => ready && !terminating && (node === nodeName || node === ''))
    .flatMap(({ ip, serving }) => (serving ? [ip, servingTerm(ip)] : ip));

/** Tracks which pods of this node may still get new connections from any node or proxy in the cluster. */
export class EndpointDrain implements ServedAddresses {
  readonly #options: EndpointDrainOptions;
  readonly #ready = new ServiceIndex((service) => readyAddresses(service, this.#options.nodeName));
  /** Addresses that this node has removed from its rules, and that other nodes may still use. */
  readonly #removals = new Map<string, { readonly revision: number; readonly atMs: number }>();
  #serverConfirms = false;
  timeoutMs: number = barrierTimeoutMs(1);
  #confirmedRevision = 0;

  constructor(options: EndpointDrainOptions) {
    this.#options = options;
  }

  isServed(podIp: string): boolean {
    if (this.#ready.has(podIp)) return true;
    const removal = this.#removals.get(podIp);
    return removal !== undefined && !this.isConfirmed(removal.revision);
  }

  isServedAsReady(podIp: string): boolean {
    return this.isServed(servingTerm(podIp));
  }

  /** Requests the confirmation if it is missing. A server of an earlier release gives none, so none is awaited. */
  isConfirmed(revision: number): boolean {
    if (revision <= this.#confirmedRevision || !this.#serverConfirms) return true;
    this.#options.reports.barrier(revision);
    return false;
  }

  welcomed({ confirmsBarriers }: agentV1.Welcome): void {
    this.#serverConfirms = confirmsBarriers === true;
  }

  /** Call when this node's rules reflect the table. */
  applied(update: NetworkUpdate): void {
    const atMs = this.#options.world.clock.monotonicMs();
    for (const [ip, removal] of this.#removals)
      if (atMs - removal.atMs > removalTimeouts * this.timeoutMs) this.#removals.delete(ip);
    for (const ip of this.#ready.update(update))
      if (!this.#ready.has(ip)) this.#removals.set(ip, { revision: update.version, atMs });
  }

  /** Call when the server confirms that all nodes have applied the revision. */
  confirmed({ revision }: sectionV1.NetworkBarrier): void {
    this.#confirmedRevision = Math.max(this.#confirmedRevision, revision);
  }
}
