import { type Entry, entryFrameHeaderBytes } from '@berth/raft';
import { Violation } from './violation.ts';

/** Identifies an entry's content by its checksum and length. */
function fingerprint(entry: Entry): number {
  const { frame } = entry;
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length);
  return view.getUint32(frame.length - 4) + frame.length + entryFrameHeaderBytes;
}

interface Known {
  readonly term: number;
  readonly print: number;
  /** State hash after it, once some member has applied it. */
  hash: number | undefined;
}

interface Written {
  readonly print: number;
  readonly previousTerm: number;
}

/** The one history that all members must agree on. Checks committed entries and the Log Matching Property. */
export class CanonicalLog {
  /** By index. */
  readonly #committed = new Map<number, Known>();
  /** By index and term: log matching. */
  readonly #written = new Map<number, Map<number, Written>>();
  #highestCommit = 0;
  /** By leadership term: the highest index committed in it, and that entry's term. */
  readonly #decided = new Map<number, { readonly index: number; readonly term: number }>();

  get commitIndex(): number {
    return this.#highestCommit;
  }

  /** The highest entry committed before `term`. Every leader from `term` on must have it. */
  decidedBefore(term: number): { readonly index: number; readonly term: number } | undefined {
    let highest: { readonly index: number; readonly term: number } | undefined;
    for (const [leaderTerm, entry] of this.#decided) {
      if (leaderTerm < term && entry.index > (highest?.index ?? 0)) highest = entry;
    }
    return highest;
  }

  has(index: number): boolean {
    return this.#committed.has(index);
  }

  termAt(index: number): number | undefined {
    return this.#committed.get(index)?.term;
  }

  /**
   * A member wrote an entry after one of `previousTerm`. Entries with the same index and term must be equal everywhere.
   */
  written(member: number, entry: Entry, previousTerm: number): void {
    let terms = this.#written.get(entry.index);
    if (terms === undefined) {
      terms = new Map();
      this.#written.set(entry.index, terms);
    }
    const print = fingerprint(entry);
    const known = terms.get(entry.term);
    if (known === undefined) terms.set(entry.term, { print, previousTerm });
    else if (known.print !== print || known.previousTerm !== previousTerm) {
      throw new Violation('log matching', `member ${member} wrote another entry ${entry.index} of term ${entry.term}`);
    }
  }

  /** A member considers the entry of `term` at `index` committed, while it is in the term given last. */
  committed(member: number, index: number, term: number, leaderTerm: number): void {
    const known = this.#committed.get(index);
    if (known === undefined) {
      const print = this.#written.get(index)?.get(term)?.print ?? 0;
      this.#committed.set(index, { term, print, hash: undefined });
    } else if (known.term !== term) {
      throw new Violation(
        'state machine safety',
        `member ${member} committed ${index} of term ${term}, it was of ${known.term}`,
      );
    }
    if (index > this.#highestCommit) {
      this.#highestCommit = index;
      this.#decided.set(leaderTerm, { index, term });
    }
  }

  /** A member applied an entry, which resulted in this state hash. */
  applied(member: number, entry: Entry, hash: number): void {
    const known = this.#committed.get(entry.index);
    if (known === undefined)
      throw new Violation('apply only what is committed', `member ${member} applied ${entry.index}`);
    if (known.term !== entry.term || (known.print !== 0 && known.print !== fingerprint(entry))) {
      throw new Violation('state machine safety', `member ${member} applied another entry ${entry.index}`);
    }
    known.hash ??= hash;
    if (known.hash !== hash) {
      throw new Violation('equal states', `member ${member} differs after entry ${entry.index}`);
    }
  }

  /** A member installed a snapshot with this state hash. */
  installed(member: number, index: number, hash: number): void {
    const known = this.#committed.get(index);
    if (known?.hash !== undefined && known.hash !== hash) {
      throw new Violation('equal states', `member ${member} installed another state at ${index}`);
    }
  }
}
