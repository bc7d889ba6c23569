import { resources } from '@berth/api';
import { highestHeartbeatFactor } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import type { serverV1 } from '@berth/wire';
import { onSharedTick, type World } from '@berth/world';
import { status } from '@grpc/grpc-js';
import type { Logger } from 'pino';
import type { AgentSession } from './agent-session.ts';
import type { Rejected } from './session-admission.ts';

export type AgentProcess = serverV1.AgentProcess;

/**
 * Queries one server for other processes that have sessions for the same nodes. An unreachable server counts as having
 * none.
 */
export type RivalSource = (processes: readonly AgentProcess[]) => Promise<readonly AgentProcess[]>;

export interface DuplicateAgentsOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly world: World;
  readonly log: Logger;
  /** This server's sessions, by node name. */
  readonly sessions: ReadonlyMap<string, AgentSession>;
  otherServers(): readonly RivalSource[];
}

/** The history fields of `Hello`. */
interface AgentHistory {
  readonly wasWelcomed?: boolean | undefined;
  readonly isDuplicate?: boolean | undefined;
}

interface Observation {
  readonly rival: AgentProcess;
  /** The round in which its first further message was seen; 0 before that. */
  readonly heardInRound: number;
}

const sweepEveryMs = 5_000;
/** Longer than the interval between heartbeats at the factor 1. */
const observeMs = 500;

/**
 * Detects two live agent processes with the same node identity, as on a cloned machine, and rejects the younger. The
 * session of a dead process may linger, so a rival counts only after it has sent messages in two consecutive intervals.
 */
export class DuplicateAgents implements Disposable {
  readonly #options: DuplicateAgentsOptions;
  readonly #closing = new AbortController();
  /**
   * By node, the process IDs of a duplicate and its rival. With long intervals, the duplicate stops waiting for the
   * result, and gets it at its next attempt.
   */
  readonly #lateResults = new Map<string, string>();
  readonly #sweeping: Disposable;

  constructor(options: DuplicateAgentsOptions) {
    this.#options = options;
    this.#sweeping = onSharedTick(options.world.timers, sweepEveryMs, () => void this.#sweep());
  }

  /** Answers a `RivalSource`. A rejected process sets the condition of its node. */
  rivalsOf(processes: readonly AgentProcess[]): readonly AgentProcess[] {
    return processes.flatMap(({ address, nodeName, processId, rejected }) => {
      const session = this.#options.sessions.get(nodeName);
      if (session === undefined || session.processId === processId) return [];
      if (rejected) session.conditions.noteDuplicate(address);
      return [session.process];
    });
  }

  /**
   * Resolves to a rejection if the process is a duplicate. A process that only switches servers does not wait for the
   * other servers, because the periodic sweep finds its rivals there.
   */
  async rejectionOf(process: AgentProcess, past: AgentHistory): Promise<Rejected | undefined> {
    if (past.isDuplicate === true) return this.#reject(process, undefined);
    const sources = [this.#here, ...(past.wasWelcomed === true ? [] : this.#options.otherServers())];
    const [rival] = (await Promise.all(sources.map((source) => this.#olderLiveRivals(source, [process])))).flat();
    return rival === undefined ? undefined : this.#reject(process, rival);
  }

  [Symbol.dispose](): void {
    this.#sweeping[Symbol.dispose]();
    this.#closing.abort();
  }

  readonly #here: RivalSource = async (processes) => this.rivalsOf(processes);

  /** Each server closes only its own sessions. */
  async #sweep(): Promise<void> {
    const sessions = new Map(this.#options.sessions);
    if (sessions.size === 0) return;
    const processes = [...sessions.values()].map(({ process }) => process);
    const found = await Promise.all(
      this.#options.otherServers().map((source) => this.#olderLiveRivals(source, processes)),
    );
    for (const rival of found.flat()) {
      const session = sessions.get(rival.nodeName);
      if (session === undefined || session.ended.aborted) continue;
      const { code, message } = this.#reject(session.process, rival);
      this.#options.log.warn({ node: rival.nodeName }, `agent rejected: ${message}`);
      session.end(code, message);
    }
  }

  /** The rivals at one server that are older than the given process of their node, and alive. */
  async #olderLiveRivals(source: RivalSource, processes: readonly AgentProcess[]): Promise<readonly AgentProcess[]> {
    const { cache, world } = this.#options;
    const { signal } = this.#closing;
    const own = new Map(processes.map((process) => [process.nodeName, process]));
    const pairOf = ({ nodeName, processId }: AgentProcess): string => `${own.get(nodeName)?.processId} ${processId}`;
    const live: AgentProcess[] = [];
    let observed = new Map<string, Observation>();
    for (const rival of await source(processes)) {
      if (this.#lateResults.get(rival.nodeName) === pairOf(rival) && this.#lateResults.delete(rival.nodeName))
        live.push(rival);
      else if (isOlder(rival, own.get(rival.nodeName))) observed.set(rival.nodeName, { rival, heardInRound: 0 });
    }
    // Short rounds admit a restarted agent as soon as the session of its former process has ended.
    for (let round = 1; observed.size > 0; round++) {
      await world.timers.sleep(observeMs, signal).catch(() => undefined);
      if (signal.aborted) return [];
      const silentRoundsMax = highestHeartbeatFactor(cache.of(resources.nodes).list().length);
      const before = observed;
      observed = new Map();
      for (const rival of await source(processes.filter(({ nodeName }) => before.has(nodeName)))) {
        const earlier = before.get(rival.nodeName);
        if (rival.processId !== earlier?.rival.processId) continue;
        if (rival.messagesHeard <= earlier.rival.messagesHeard) {
          if (round - earlier.heardInRound < silentRoundsMax) observed.set(rival.nodeName, earlier);
        } else if (earlier.heardInRound === 0) observed.set(rival.nodeName, { rival, heardInRound: round });
        else {
          live.push(rival);
          if (round > 2) this.#lateResults.set(rival.nodeName, pairOf(rival));
        }
      }
    }
    return live;
  }

  /** Notifies every server, because the one with the surviving session writes the condition. */
  #reject(process: AgentProcess, rival: AgentProcess | undefined): Rejected {
    for (const source of [this.#here, ...this.#options.otherServers()]) void source([{ ...process, rejected: true }]);
    const where = rival === undefined ? '' : ` at ${rival.address}`;
    return {
      kind: 'rejected',
      code: status.ALREADY_EXISTS,
      message:
        `an older agent${where} has the identity of node ${process.nodeName}. If this machine is a clone, stop its agent, empty its data directory ` +
        'and join with another name. If the other machine is the clone, stop the agent there and restart this one',
    };
  }
}

/** Both servers compare the same two records, so they never reject both processes. */
function isOlder(a: AgentProcess, b: AgentProcess | undefined): boolean {
  if (b === undefined) return false;
  return a.startedAtMs === b.startedAtMs ? a.processId < b.processId : a.startedAtMs < b.startedAtMs;
}
