import type { NodeAbsence, NodeSession } from '@berth/controllers';
import type { Clock } from '@berth/world';

/** An agent's session, as reported by its server. */
export interface ReportedSession {
  readonly nodeName: string;
  readonly connected: boolean;
  readonly processId?: string;
  readonly isSyncing?: boolean | undefined;
}

interface KnownNode {
  /** The servers that report a session of this node. There are two while an agent moves. */
  readonly servers: Set<string>;
  sinceMonotonicMs: number;
  /** The process id of the agent that connected last. */
  processId: string | undefined;
  absences: readonly NodeAbsence[];
  isUnreported: boolean;
  hasLostServer: boolean;
  isUpgrading: boolean;
}

/** The number of absences that are kept per node. */
const absencesMax = 32;

/**
 * Tracks which agents are connected to any server, from the reports received in the current leadership term. It is in
 * memory only: a new leader rebuilds it within a second, and liveness never goes through the Raft log.
 */
export class SessionDirectory {
  readonly #clock: Clock;
  readonly #onIsolated: () => void;
  readonly #isUpgrading: (nodeName: string) => boolean;
  readonly #nodes = new Map<string, KnownNode>();
  readonly #listeners = new Set<(nodeName: string) => void>();
  #version = 0;
  #connected = 0;
  #connectedSinceMs: number | undefined;

  /** `onIsolated` is called when agents are connected, but no server succeeds in reporting them. */
  constructor(
    clock: Clock,
    onIsolated: () => void = () => undefined,
    isUpgrading: (nodeName: string) => boolean = () => false,
  ) {
    this.#isUpgrading = isUpgrading;
    this.#clock = clock;
    this.#onIsolated = onIsolated;
  }

  /** Returns undefined if the node has not been reported in this leadership term. */
  get(nodeName: string): NodeSession | undefined {
    const node = this.#nodes.get(nodeName);
    if (node === undefined) return undefined;
    const { absences, hasLostServer, isUnreported, isUpgrading, servers, sinceMonotonicMs } = node;
    return {
      connected: servers.size > 0,
      sinceMonotonicMs,
      ...(absences.length === 0 ? {} : { absences }),
      ...(isUnreported ? { isUnreported } : {}),
      ...(isUpgrading ? { isUpgrading } : {}),
      ...(hasLostServer && servers.size === 0 ? { hasLostServer } : {}),
    };
  }

  /**
   * Records that a lost node reports its `Ready` condition again. If no session is reported, a server has one that it cannot report,
   * so the timeout restarts.
   */
  noteReady(nodeName: string): void {
    const known = this.#nodes.get(nodeName);
    if (known !== undefined && known.servers.size > 0) return;
    if (known !== undefined) this.#endAbsence(known, known.processId);
    const node = known ?? this.#add(nodeName);
    node.sinceMonotonicMs = this.#clock.monotonicMs();
    this.#version += 1;
    // The first time, the report may only be late.
    const isIsolated = node.isUnreported && this.#connected === 0;
    node.isUnreported = true;
    if (isIsolated) this.#onIsolated();
  }

  /** The monotonic time since which at least one agent has always been connected, or undefined if none is. */
  get connectedSinceMs(): number | undefined {
    return this.#connectedSinceMs;
  }

  get version(): number {
    return this.#version;
  }

  /** Called with the name of a node whose `connected` has changed. */
  onChange(listener: (nodeName: string) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Replaces all sessions of a server. Sessions that it no longer lists count as disconnected. */
  replace(serverName: string, sessions: readonly ReportedSession[]): void {
    const present = new Set(sessions.filter(({ connected }) => connected).map(({ nodeName }) => nodeName));
    for (const [nodeName, { servers }] of this.#nodes)
      if (servers.has(serverName) && !present.has(nodeName)) this.#set(serverName, { nodeName, connected: false });
    for (const session of sessions) if (session.connected) this.#set(serverName, session);
  }

  update(serverName: string, sessions: readonly ReportedSession[]): void {
    for (const session of sessions) this.#set(serverName, session);
  }

  /** Marks the agents of a lost server as disconnected until another server reports them. */
  lose(serverName: string): void {
    for (const node of this.#nodes.values())
      node.hasLostServer ||= node.servers.size === 1 && node.servers.has(serverName);
    this.replace(serverName, []);
  }

  /** Called when a leadership term begins or ends. */
  clear(): void {
    this.#nodes.clear();
    this.#version += 1;
    this.#connected = 0;
    this.#connectedSinceMs = undefined;
  }

  #add(nodeName: string): KnownNode {
    const node: KnownNode = {
      servers: new Set(),
      sinceMonotonicMs: 0,
      processId: undefined,
      absences: [],
      isUnreported: false,
      hasLostServer: false,
      isUpgrading: false,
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

  #set(serverName: string, { connected, isSyncing = false, nodeName, processId }: ReportedSession): void {
    const known = this.#nodes.get(nodeName);
    const wasConnected = known === undefined ? undefined : known.servers.size > 0;
    const node = known ?? this.#add(nodeName);
    if (connected) {
      if (wasConnected === false) this.#endAbsence(node, processId);
      node.processId = processId;
      node.isUnreported = false;
      // A busy server can welcome an agent and still fail to send it its state.
      node.hasLostServer = isSyncing;
    }
    if (connected) node.servers.add(serverName);
    else node.servers.delete(serverName);
    const isConnected = node.servers.size > 0;
    if (isConnected === wasConnected) return;
    node.isUpgrading = !isConnected && this.#isUpgrading(nodeName);
    node.sinceMonotonicMs = this.#clock.monotonicMs();
    this.#version += 1;
    this.#count(isConnected, wasConnected === true, node.sinceMonotonicMs);
    for (const listener of this.#listeners) listener(nodeName);
  }

  #count(isConnected: boolean, wasConnected: boolean, nowMs: number): void {
    this.#connected += Number(isConnected) - Number(wasConnected);
    if (this.#connected === 0) this.#connectedSinceMs = undefined;
    else this.#connectedSinceMs ??= nowMs;
  }
}
