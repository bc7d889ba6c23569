import type { AdmissionSession, DynamicAdmission } from '../admission/dynamic-admission.ts';
import type { StoredBytes } from '../contract/stored-object.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import { ObjectSubject, type RequestedChange } from './admission-subject.ts';

/** Runs the built-in preparation and mutating steps; returns the same draft or a new one. */
type RunBuiltInSteps = (draft: ObjectDraft) => Promise<ObjectDraft>;

/** Runs the admission webhooks and policies for one write. */
export class DynamicAdmissionRun {
  readonly #admissionSession: AdmissionSession | undefined;
  readonly #requested: RequestedChange;

  constructor(admission: DynamicAdmission | undefined, requested: RequestedChange) {
    this.#admissionSession = admission?.admissionSession(requested.kind, requested.operation, requested.subresource);
    this.#requested = requested;
  }

  /** Whether an object may be changed before it is validated. */
  get mutates(): boolean {
    return this.#admissionSession?.mutates === true;
  }

  /** Runs the mutating phase. The built-in steps run again after each mutation, so that no change bypasses them. */
  async mutate(
    draft: ObjectDraft,
    before: StoredBytes | undefined,
    runBuiltInSteps: RunBuiltInSteps,
  ): Promise<ObjectDraft> {
    if (this.#admissionSession === undefined || !this.mutates) return draft;
    const subject = new ObjectSubject(this.#requested, before, draft);
    const again = await this.#admissionSession.mutate(subject);
    if (again === undefined) return draft;
    const once = await runBuiltInSteps(subject.draft ?? draft);
    subject.draft = once;
    await again();
    return subject.draft === once ? once : await runBuiltInSteps(subject.draft);
  }

  /** Runs the validating phase, and rejects if the write is denied. */
  validate(draft: ObjectDraft, before: StoredBytes | undefined): Promise<void> | undefined {
    return this.#admissionSession?.validate(new ObjectSubject(this.#requested, before, draft));
  }

  /** Runs both phases for a deletion. */
  async admitDeletion(before: StoredBytes): Promise<void> {
    if (this.#admissionSession === undefined) return;
    const subject = new ObjectSubject(this.#requested, before, undefined);
    await this.#admissionSession.mutate(subject);
    await this.#admissionSession.validate(subject);
  }
}
