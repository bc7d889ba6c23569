import type { NodeAbsence, NodeSession } from '@berth/controllers';
import type { Clock } from '@berth/world';

/** One agent's session as its server tells of it. */
export interface ReportedSession {
  readonly nodeName: string;
  readonly connected: boolean;
  readonly processId?: string;
}

interface KnownNode {
  /** Servers that say they have a session of this node; two while an agent moves. */
  readonly servers: Set<string>;
  sinceMonotonicMs: number;
  /** Of the agent that was connected last. */
  processId: string | undefined;
  absences: readonly NodeAbsence[];
  isUnreported: boolean;
}

/** Kept of each node; older ones are forgotten. */
const absencesMax = 32;

/**
 * Which agents are connected anywhere, as the leader has heard since it reigns. Only in memory: a new leader learns
 * everything anew within a second, and liveness never goes through the log.
 */
export class SessionDirectory {
  readonly #clock: Clock;
  readonly #nodes = new Map<string, KnownNode>();
  readonly #listeners = new Set<(nodeName: string) => void>();
  #connected = 0;
  #heardSinceMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Undefined: not heard of since this reign began. */
  get(nodeName: string): NodeSession | undefined {
    const node = this.#nodes.get(nodeName);
    if (node === undefined) return undefined;
    const { absences, isUnreported, servers, sinceMonotonicMs } = node;
    return {
      connected: servers.size > 0,
      sinceMonotonicMs,
      ...(absences.length === 0 ? {} : { absences }),
      ...(isUnreported ? { isUnreported } : {}),
    };
  }

  /** A lost node was set to `Ready` again. If no server reports a session of it, one has a session that it cannot report: the silence starts anew. */
  noteReady(nodeName: string): void {
    const known = this.#nodes.get(nodeName);
    if (known !== undefined && known.servers.size > 0) return;
    if (known !== undefined) this.#endAbsence(known, known.processId);
    const node = known ?? this.#add(nodeName);
    node.sinceMonotonicMs = this.#clock.monotonicMs();
    node.isUnreported = true;
  }

  /** Since when at least one agent has been connected at any time, on the monotonic clock; undefined while none is. */
  get heardSinceMs(): number | undefined {
    return this.#heardSinceMs;
  }

  /** Called with the name of a node whose `connected` has changed. */
  onChange(listener: (nodeName: string) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Everything a server has: what it had before and does not name any more has ended. */
  replace(serverName: string, sessions: readonly ReportedSession[]): void {
    const present = new Set(sessions.filter(({ connected }) => connected).map(({ nodeName }) => nodeName));
    for (const [nodeName, { servers }] of this.#nodes)
      if (servers.has(serverName) && !present.has(nodeName)) this.#set(serverName, { nodeName, connected: false });
    for (const session of sessions) if (session.connected) this.#set(serverName, session);
  }

  update(serverName: string, sessions: readonly ReportedSession[]): void {
    for (const session of sessions) this.#set(serverName, session);
  }

  /** A server is not heard of any more: neither are its agents, until they turn up elsewhere. */
  lose(serverName: string): void {
    this.replace(serverName, []);
  }

  /** A reign begins or ends. */
  clear(): void {
    this.#nodes.clear();
    this.#connected = 0;
    this.#heardSinceMs = undefined;
  }

  #add(nodeName: string): KnownNode {
    const node: KnownNode = {
      servers: new Set(),
      sinceMonotonicMs: 0,
      processId: undefined,
      absences: [],
      isUnreported: false,
    };
    this.#nodes.set(nodeName, node);
    return node;
  }

  #endAbsence(node: KnownNode, processId: string | undefined): void {
    const endMonotonicMs = this.#clock.monotonicMs();
    const durationMs = endMonotonicMs - node.sinceMonotonicMs;
    const absence = { durationMs, endMonotonicMs, isRestart: processId !== node.processId };
    node.absences = [...node.absences, absence].slice(-absencesMax);
  }

  #set(serverName: string, { connected, nodeName, processId }: ReportedSession): void {
    const known = this.#nodes.get(nodeName);
    const wasConnected = known === undefined ? undefined : known.servers.size > 0;
    const node = known ?? this.#add(nodeName);
    if (connected) {
      if (wasConnected === false) this.#endAbsence(node, processId);
      node.processId = processId;
      node.isUnreported = false;
    }
    if (connected) node.servers.add(serverName);
    else node.servers.delete(serverName);
    const isConnected = node.servers.size > 0;
    if (isConnected === wasConnected) return;
    node.sinceMonotonicMs = this.#clock.monotonicMs();
    this.#count(isConnected, wasConnected === true, node.sinceMonotonicMs);
    for (const listener of this.#listeners) listener(nodeName);
  }

  #count(isConnected: boolean, wasConnected: boolean, nowMs: number): void {
    this.#connected += Number(isConnected) - Number(wasConnected);
    if (this.#connected === 0) this.#heardSinceMs = undefined;
    else this.#heardSinceMs ??= nowMs;
  }
}
