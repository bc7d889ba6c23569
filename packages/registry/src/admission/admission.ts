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

  permit(request: AdmissionRequest): Promise<void> | undefined {
    return inTurn(this.#of(request.kind, request.operation), (step) => step.permit?.(request));
  }

  complete(draft: ObjectDraft, request: AdmissionRequest): Promise<void> | undefined {
    return inTurn(this.#of(request.kind, request.operation), (step) => step.complete?.(draft, request));
  }

  /** Rejects the write with all field errors that the steps found. */
  admit(
    draft: ObjectDraft,
    request: AdmissionRequest,
    { isSibling = false }: { readonly isSibling?: boolean } = {},
  ): Promise<void> | void {
    const errors = new FieldErrorList();
    const pending = inTurn(this.#of(request.kind, request.operation), (step) =>
      (isSibling && step.admitsTemplate) || step.skipsAdmit?.(draft, request)
        ? undefined
        : step.admit?.(draft, request, errors),
    );
    const finish = (): void => rejectIfInvalid(request.kind, draft, errors.errors);
    return pending === undefined ? finish() : pending.then(finish);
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
    return this.#concerned.get(kind)?.get(operation) ?? this.#select(kind, operation);
  }

  #select(kind: Kind, operation: WriteOperation): readonly AdmissionStep[] {
    const known = this.#concerned.get(kind) ?? new Map<WriteOperation, readonly AdmissionStep[]>();
    this.#concerned.set(kind, known);
    const found = this.#steps.filter((step) => step.appliesTo(kind, operation));
    known.set(operation, found);
    return found;
  }
}

/** Waits only for the steps that return a promise. */
function inTurn(
  steps: readonly AdmissionStep[],
  run: (step: AdmissionStep) => unknown,
  from = 0,
): Promise<void> | undefined {
  for (let at = from; at < steps.length; at += 1) {
    const pending = run(steps[at] as AdmissionStep);
    if (pending instanceof Promise) return pending.then(inTurn.bind(undefined, steps, run, at + 1));
  }
  return undefined;
}
