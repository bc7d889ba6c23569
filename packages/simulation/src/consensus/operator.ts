import {
  type Configuration,
  emptyConfiguration,
  isVoter,
  type Member,
  type MembershipChange,
  memberId,
} from '@berth/raft';
import { encodeCommand } from './command.ts';
import type { Process } from './process.ts';
import { SimMember } from './sim-member.ts';
import type { Simulation } from './simulation.ts';

const timeoutUs = 20_000_000;
const periodUs = 700_000;
const maxMembers = 9;

/**
 * Requests membership changes like an operator: starts new servers, promotes them once they have caught up, and retires
 * old ones.
 */
export class Operator {
  readonly #simulation: Simulation;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  transfer(target: SimMember): void {
    this.#simulation.leader()?.process?.step({ kind: 'transfer', to: memberId(target.id) });
  }

  /** Proposes a write on the leader without waiting for it. */
  proposeOrphan({ process }: SimMember): void {
    if (process === undefined) return;
    const fence = process.raft.hardState.term;
    const payload = encodeCommand({ command: { op: 'fenced', fence }, wallMs: process.member.wallMs() }, 0);
    const origin = { session: 0, sequence: this.#simulation.nextNonce(), ackedBelow: 0 };
    process.requests.propose(payload, origin, () => undefined);
  }

  /** A new server with a directory of its own joins as a learner. */
  add(): void {
    const configuration = this.#configuration();
    if (configuration === undefined || configuration.members.length >= maxMembers) return;
    const member = this.#newServer(configuration);
    this.#try([{ kind: 'add-learner', member: member.record }], () => undefined);
  }

  #newServer(configuration: Configuration): SimMember {
    const { members } = this.#simulation;
    const known = [...members.keys()];
    const id = Math.max(configuration.nextMemberId, ...known.map((other) => other + 1));
    const record: Member = { id: memberId(id), directory: `dir-${id}`, address: `host-${id}`, preferred: false };
    const member = new SimMember(this.#simulation, record, emptyConfiguration, this.#simulation.newestLevel);
    members.set(id, member);
    member.start();
    return member;
  }

  promote(): void {
    const learner = this.#configuration()?.learners.find((id) => this.#simulation.members.get(id)?.up);
    if (learner === undefined) return;
    this.#retry(timeoutUs, (done) => this.#try([{ kind: 'promote', id: learner }], done));
  }

  demote(target: SimMember | undefined): void {
    if (target === undefined || this.#votersLeft(target) < 1) return;
    this.#try([{ kind: 'demote', id: memberId(target.id) }], () => undefined);
  }

  remove(target: SimMember | undefined): void {
    if (target === undefined || this.#votersLeft(target) < 1) return;
    this.#try([{ kind: 'remove', id: memberId(target.id) }], () => undefined);
  }

  /** Promotes a learner and removes a voter in one change; starts a learner for it when there is none. */
  replace(target: SimMember | undefined): void {
    const configuration = this.#configuration();
    if (target === undefined || configuration === undefined) return;
    const id = memberId(target.id);
    if (!isVoter(configuration, id)) return;
    if (!configuration.learners.some((other) => this.#simulation.members.get(other)?.up)) this.add();
    this.#retry(timeoutUs, (done) => {
      const learner = this.#configuration()?.learners.find((other) => this.#simulation.members.get(other)?.up);
      if (learner === undefined) return;
      const changes: MembershipChange[] = [
        { kind: 'promote', id: learner },
        { kind: 'remove', id },
      ];
      this.#try(changes, done);
    });
  }

  /** Removes a wiped server, which cannot rejoin under its old ID. It may come back as a new member. */
  replaceWiped(wiped: SimMember): void {
    const id = memberId(wiped.id);
    this.#retry(Number.POSITIVE_INFINITY, (done) => {
      const configuration = this.#configuration();
      if (configuration !== undefined && !configuration.members.some((member) => member.id === id)) {
        wiped.retired = true;
        wiped.crash('lost');
        done();
        return;
      }
      this.#try([{ kind: 'remove', id }], () => undefined);
    });
  }

  #votersLeft(without: SimMember): number {
    return this.#configuration()?.voters.filter((id) => id !== without.id).length ?? 0;
  }

  #configuration(): Configuration | undefined {
    return this.#simulation.leader()?.process?.raft.log.configuration;
  }

  #try(changes: readonly MembershipChange[], done: () => void): void {
    const process = this.#simulation.leader()?.process;
    if (this.#isUnsafe(changes)) return;
    process?.run(() => {
      process.requests.change(changes, (outcome) => {
        this.#simulation.probes.hit(`change-${outcome}`);
        if (outcome === 'appended') done();
      });
      this.#requestSecondChange(process);
    });
  }

  /** Half of the time, requests a second change before the first is committed. It must be rejected (rule 38). */
  #requestSecondChange(process: Process): void {
    const { raft } = process;
    const [member] = raft.log.configuration.members;
    if (member === undefined || this.#simulation.random.chance(0.5)) return;
    const { id, address, preferred } = member;
    const changes: MembershipChange[] = [{ kind: 'update', id, address, preferred }];
    process.requests.change(changes, (outcome) => this.#simulation.probes.hit(`second-change-${outcome}`));
  }

  /**
   * While a voter has lost data, only changes of that voter are safe, because the leader may not know of the loss yet.
   */
  #isUnsafe(changes: readonly MembershipChange[]): boolean {
    const named = new Set<number>(changes.flatMap((change) => ('id' in change ? [change.id] : [])));
    return this.#simulation.voters().some((id) => this.#simulation.members.get(id)?.degraded && !named.has(id));
  }

  /** Retries until the attempt succeeds or `forUs` has passed. */
  #retry(forUs: number, attempt: (done: () => void) => void): void {
    const { queue } = this.#simulation;
    const endUs = queue.nowUs + forUs;
    let over = false;
    const turn = (): void => {
      if (over || queue.nowUs > endUs || this.#simulation.finished) return;
      attempt(() => {
        over = true;
      });
      queue.after(periodUs, turn);
    };
    turn();
  }
}
