import type { DynamicAdmission, Inquiry } from '../admission/dynamic-admission.ts';
import type { StoredBytes } from '../contract/stored-object.ts';
import { type AskedChange, ObjectSubject } from './admission-subject.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';

/** Runs the built-in preparation and mutating steps; returns the same draft or a new one. */
type GoOver = (draft: ObjectDraft) => Promise<ObjectDraft>;

/** Runs the admission webhooks and policies for one write. */
export class Hearing {
  readonly #inquiry: Inquiry | undefined;
  readonly #asked: AskedChange;

  constructor(admission: DynamicAdmission | undefined, asked: AskedChange) {
    this.#inquiry = admission?.inquiry(asked.kind, asked.operation, asked.subresource);
    this.#asked = asked;
  }

  /** Whether an object may be changed before it is validated. */
  get mutates(): boolean {
    return this.#inquiry?.mutates === true;
  }

  /** Runs the mutating phase. The built-in steps run again after each mutation, so that no change bypasses them. */
  async mutate(draft: ObjectDraft, before: StoredBytes | undefined, goOver: GoOver): Promise<ObjectDraft> {
    if (this.#inquiry === undefined || !this.mutates) return draft;
    const subject = new ObjectSubject(this.#asked, before, draft);
    const again = await this.#inquiry.mutate(subject);
    if (again === undefined) return draft;
    const once = await goOver(subject.draft ?? draft);
    subject.draft = once;
    await again();
    return subject.draft === once ? once : await goOver(subject.draft);
  }

  /** Runs the validating phase, and rejects if the write is denied. */
  async validate(draft: ObjectDraft, before: StoredBytes | undefined): Promise<void> {
    await this.#inquiry?.validate(new ObjectSubject(this.#asked, before, draft));
  }

  /** Runs both phases for a deletion. */
  async confirmDeletion(before: StoredBytes): Promise<void> {
    if (this.#inquiry === undefined) return;
    const subject = new ObjectSubject(this.#asked, before, undefined);
    await this.#inquiry.mutate(subject);
    await this.#inquiry.validate(subject);
  }
}
