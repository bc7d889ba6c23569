import { FieldErrorList, type Kind } from '@berth/api';
import type { StoredObject } from '../contract/stored-object.ts';
import type { AdditionalOperations } from '../transaction/additional-operations.ts';
import { type ObjectDraft, rejectIfInvalid } from '../transaction/object-draft.ts';
import type { AdmissionRequest, AdmissionStep, WriteOperation } from './admission-step.ts';

/** Runs the built-in admission steps in order. */
export class Admission {
  readonly #steps: readonly AdmissionStep[];
  readonly #concerned = new WeakMap<Kind, Map<WriteOperation, readonly AdmissionStep[]>>();

  constructor(steps: readonly AdmissionStep[]) {
    this.#steps = steps;
  }

  /** Whether a step may mutate the object. If so, validation must wait until the steps have run. */
  completes(kind: Kind, operation: WriteOperation): boolean {
    return this.#of(kind, operation).some(({ complete }) => complete !== undefined);
  }

  async permit(request: AdmissionRequest): Promise<void> {
    for (const step of this.#of(request.kind, request.operation)) {
 const pending = step.permit?.(request);
 if (pending !== undefined) await pending;
}
  }

  async complete(draft: ObjectDraft, request: AdmissionRequest): Promise<void> {
    for (const step of this.#of(request.kind, request.operation)) {
 const pending = step.complete?.(draft, request);
 if (pending !== undefined) await pending;
}
  }

  /** Rejects the write with all field errors that the steps found. */
  async admit(
    draft: ObjectDraft,
    request: AdmissionRequest,
    { isSibling = false }: { readonly isSibling?: boolean } = {},
  ): Promise<void> {
    const errors = new FieldErrorList();
    for (const step of this.#of(request.kind, request.operation)) {
 const pending = isSibling && step.admitsTemplate ? undefined : step.admit?.(draft, request, errors);
 if (pending !== undefined) await pending;
}
    rejectIfInvalid(request.kind, draft, errors.errors);
  }

  async release(
    request: Pick<AdmissionRequest, 'context' | 'kind'>,
    object: StoredObject,
    additionalOps: AdditionalOperations,
  ): Promise<void> {
    for (const step of this.#of(request.kind, 'delete'))
      if (step.release !== undefined) await step.release(object, additionalOps, request);
  }

  #of(kind: Kind, operation: WriteOperation): readonly AdmissionStep[] {
    const known = this.#concerned.get(kind) ?? new Map<WriteOperation, readonly AdmissionStep[]>();
    this.#concerned.set(kind, known);
    const found = known.get(operation) ?? this.#steps.filter((step) => step.appliesTo(kind, operation));
    known.set(operation, found);
    return found;
  }
}
