import { expect, test } from 'vitest';
import { filled, kindOf, recorded } from '../../../../test/support/api/recorded-answers.ts';
import { type ApiObject, applyConflict } from '../../src/index.ts';
import { History } from './steps.ts';

interface RecordedStep {
  readonly op: 'apply' | 'update';
  readonly manager: string;
  readonly force?: boolean;
  readonly subresource?: string;
  readonly object: ApiObject;
}

type Outcome =
  | { readonly object: unknown }
  | { readonly conflicts: readonly { readonly manager: string | undefined; readonly field: string | undefined }[] }
  | { readonly error: true };

/** Cases that are decided outside the code under test. */
const decidedElsewhere: ReadonlySet<string> = new Set([
  // The registry rejects these bodies.
  'managedFields in an apply are refused',
  'an unknown field is refused',
  // The registry keeps what a request may not change.
  'status is not owned through the object',
  'spec in a request for the status is left alone',
  // The recording gave all updates one time, and objects have the empty values of Go's types.
  'more than ten updaters: the oldest are merged',
  'the same name twice, made by an update, then applied',
]);

/** Drops the times, and the order of managers that depends on them. */
function withoutTimestamps(object: ApiObject): object {
  const { managedFields = [], ...metadata } = object.metadata;
  const entries = managedFields.map(({ time: _, ...entry }) => [JSON.stringify(Object.entries(entry).sort()), entry]);
  return { ...object, metadata: { ...metadata, managedFields: Object.fromEntries(entries) } };
}

function comparable(outcome: Outcome): unknown {
  return filled('object' in outcome ? { object: withoutTimestamps(outcome.object as ApiObject) } : outcome);
}

const cases = recorded<readonly RecordedStep[], readonly Outcome[]>('apply-builtin');

test.each(cases.filter(({ name }) => !decidedElsewhere.has(name)))('$name', ({ in: steps, out }) => {
  const [first] = steps;
  const history = new History(first === undefined ? '' : kindOf(first.object).resource);
  const found = steps.map(({ force = false, manager, object, op, subresource }): Outcome => {
    try {
      const step = { [op]: manager, force, status: subresource === 'status', object: { ...object } };
      const outcome = history.play(step);
      if (outcome.kind === 'applied') return { object: outcome.object };
      const { causes = [] } = applyConflict(outcome.conflicts).status.details ?? {};
      const holder = /^conflict with "([^"]*)"/;
      return { conflicts: causes.map(({ field, message }) => ({ manager: holder.exec(message ?? '')?.[1], field })) };
    } catch {
      return { error: true };
    }
  });
  expect(found.map(comparable)).toEqual(out.map(comparable));
});
