import type { Launcher, Placement } from '../../../packages/store/test/embedded/process-cluster.ts';

/** Members of one cluster on this machine, each a process of its own. */
export interface Engine extends AsyncDisposable {
  readonly name: 'Berth' | 'etcd';
  /** `host:port` of all members. */
  readonly endpoints: readonly string[];
  /** Process ids of the members that run. */
  readonly pids: readonly number[];
  /** Starts a program in a member's network, so that there is no added latency between them. */
  place(member: number): Launcher;
  /** Position of the leader; waits for one. */
  leader(): Promise<number>;
  /** Rises with each election. */
  term(): Promise<number>;
  /** Sends SIGKILL. */
  kill(member: number): Promise<void>;
  start(member: number): Promise<void>;
  /** Suspends a process, as heavy swapping would. `thaw` resumes it. */
  freeze(member: number): void;
  thaw(member: number): void;
  /** Transfers leadership. */
  transfer(from: number, to: number): Promise<void>;
  /** Adds a member with an empty disk. Resolves when it is a voter. */
  join(): Promise<void>;
  /** Removes the member that joined last, and deletes its data. */
  leave(): Promise<void>;
}

/** The data directory and network placement of the members. */
export interface EngineSite {
  readonly directory: string;
  placement?(member: number): Placement;
}

/** Both engines use etcd's defaults. */
export const heartbeatMs = 100;
export const electionMs = 1000;
export const size = 3;

export const anywhere: Launcher = ([command = '', ...args]) => [command, ...args];
