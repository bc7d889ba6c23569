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
  readonly world: World;
  readonly log: Logger;
  /** This server's sessions, by node name. */
  readonly sessions: ReadonlyMap<string, AgentSession>;
  otherServers(): readonly RivalSource[];
}

/** The history fields of `Hello`. Older agents omit them. */
interface AgentHistory {
  readonly wasWelcomed?: boolean | undefined;
  readonly isDuplicate?: boolean | undefined;
}

const sweepEveryMs = 5_000;
/** Longer than the interval between heartbeats. */
const observeMs = 500;

/**
 * Detects two live agent processes with the same node identity, as on a cloned machine, and rejects the younger. The
 * session of a dead process may linger, so a rival counts only after it has sent messages in two consecutive intervals.
 */
export class DuplicateAgents implements Disposable {
  readonly #options: DuplicateAgentsOptions;
  readonly #closing = new AbortController();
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
    if (past.isDuplicate === true) return this.#reject(process, undefined, true);
    const sources = [this.#here, ...(past.wasWelcomed === true ? [] : this.#options.otherServers())];
    const [rival] = (await Promise.all(sources.map((source) => this.#olderLiveRivals(source, [process])))).flat();
    return rival === undefined ? undefined : this.#reject(process, rival, past.isDuplicate !== undefined);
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
      const { code, message } = this.#reject(session.process, rival, session.understandsRejection);
      this.#options.log.warn({ node: rival.nodeName }, `agent rejected: ${message}`);
      session.end(code, message);
    }
  }

  /** The rivals at one server that are older than the given process of their node, and alive. */
  async #olderLiveRivals(source: RivalSource, processes: readonly AgentProcess[]): Promise<readonly AgentProcess[]> {
    const { signal } = this.#closing;
    const own = new Map(processes.map((process) => [process.nodeName, process]));
    let rivals = (await source(processes)).filter((rival) => isOlder(rival, own.get(rival.nodeName)));
    for (let interval = 0; interval < 2 && rivals.length > 0; interval++) {
      await this.#options.world.timers.sleep(observeMs, signal).catch(() => undefined);
      if (signal.aborted) return [];
      const before = new Map(rivals.map((rival) => [rival.nodeName, rival]));
      const now = await source(processes.filter(({ nodeName }) => before.has(nodeName)));
      rivals = now.filter(({ messagesHeard, nodeName, processId }) => {
        const earlier = before.get(nodeName);
        return processId === earlier?.processId && messagesHeard > earlier.messagesHeard;
      });
    }
    return rivals;
  }

  /** Notifies every server, because the one with the surviving session writes the condition. */
  #reject(process: AgentProcess, rival: AgentProcess | undefined, understandsRejection: boolean): Rejected {
    for (const source of [this.#here, ...this.#options.otherServers()]) void source([{ ...process, rejected: true }]);
    const where = rival === undefined ? '' : ` at ${rival.address}`;
    return {
      kind: 'rejected',
      code: understandsRejection ? status.ALREADY_EXISTS : status.FAILED_PRECONDITION,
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
