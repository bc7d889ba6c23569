import type { HardState, Message, Persist } from '@berth/raft';
import type { Process } from './process.ts';
import type { SimMember } from './sim-member.ts';
import { Violation } from './violation.ts';

/**
 * Checks across all incarnations of a member that terms never decrease, it votes once per term, and it persists before
 * sending.
 */
export class DurabilityCheck {
  /** Highest durable term per member and directory. */
  readonly #terms = new Map<string, number>();
  /** Votes that were sent: `directory/term` to candidate. */
  readonly #votes = new Map<string, number>();
  /** Votes that were counted: `member/term` to candidate. */
  readonly #counted = new Map<string, number>();

  started(process: Process): void {
    const { member } = process;
    const { directory, hardState } = member.disk;
    const term = this.#terms.get(directory) ?? 0;
    if (hardState.term < term) {
      throw new Violation('terms never decrease', `member ${member.id} starts in term ${hardState.term} after ${term}`);
    }
  }

  /** Checks a hard state that the core is about to persist. */
  persisting(process: Process, hardState: HardState): void {
    const { member } = process;
    const durable = member.disk.hardState;
    if (hardState.term < durable.term) {
      throw new Violation(
        'terms never decrease',
        `member ${member.id} goes from term ${durable.term} to ${hardState.term}`,
      );
    }
  }

  wrote(member: SimMember, write: Persist): void {
    if (write.hardState === undefined) return;
    const { directory } = member.disk;
    this.#terms.set(directory, Math.max(write.hardState.term, this.#terms.get(directory) ?? 0));
  }

  /** Checks that the state on which an outgoing message depends is on the disk. */
  released(member: SimMember, message: Message): void {
    const { disk } = member;
    if (message.term > disk.hardState.term) {
      this.#notDurable(member, message, `the disk is in term ${disk.hardState.term}`);
    }
    if (member.lostPromise) this.#checkQuarantined(member, message);
    switch (message.kind) {
      case 'vote-response':
        if (message.granted) this.#voted(member, message.term, message.to);
        return;
      case 'vote-request':
        this.#voted(member, message.term, member.id);
        return;
      case 'append-accepted':
        if (disk.hardState.term === message.term && disk.lastIndex < message.matchIndex) {
          this.#notDurable(
            member,
            message,
            `the disk ends at ${disk.lastIndex}, but it acknowledges ${message.matchIndex}`,
          );
        }
        return;
      case 'snapshot-progress':
        if (message.status === 'installed' && disk.lastIndex < message.matchIndex) {
          this.#notDurable(
            member,
            message,
            `the disk ends at ${disk.lastIndex}, but it acknowledges ${message.matchIndex}`,
          );
        }
        return;
      default:
    }
  }

  /** A member that knows that it lost data must neither vote nor count towards a quorum. */
  #checkQuarantined(member: SimMember, message: Message): void {
    const participates =
      (message.kind === 'vote-response' && message.granted) || ('quarantined' in message && !message.quarantined);
    if (!participates) return;
    throw new Violation(
      'quarantine after data loss',
      `member ${member.id} sends ${message.kind} of term ${message.term}`,
    );
  }

  /** Checks a received vote: a member ID votes once per term, whichever directory is behind it. */
  received(message: Message): void {
    if (message.kind !== 'vote-response' || !message.granted) return;
    const key = `${message.from}/${message.term}`;
    const before = this.#counted.get(key);
    if (before !== undefined && before !== message.to) {
      throw new Violation(
        'one vote per term',
        `member ${message.from} counted for ${before} and ${message.to} in term ${message.term}`,
      );
    }
    this.#counted.set(key, message.to);
  }

  #voted(member: SimMember, term: number, candidate: number): void {
    const { disk } = member;
    const key = `${disk.directory}/${term}`;
    const before = this.#votes.get(key);
    if (before !== undefined && before !== candidate) {
      throw new Violation(
        'one vote per term',
        `member ${member.id} voted for ${before} and ${candidate} in term ${term}`,
      );
    }
    this.#votes.set(key, candidate);
    const { hardState } = disk;
    if (hardState.term === term && hardState.vote !== candidate) {
      throw new Violation(
        'persist before sending',
        `member ${member.id} votes for ${candidate} in term ${term}, but its disk has the vote ${hardState.vote}`,
      );
    }
  }

  #notDurable(member: SimMember, message: Message, fact: string): never {
    throw new Violation(
      'persist before sending',
      `member ${member.id} sends ${message.kind} of term ${message.term}, ${fact}`,
    );
  }
}
