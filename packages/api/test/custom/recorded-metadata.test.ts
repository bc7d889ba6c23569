import { type ApiObject, customKinds, type Kind, type ObjectMeta, validateCreate, validateUpdate } from '@berth/api';
import { expect, test } from 'vitest';
import { draftOf } from '../../../../test/support/api/definitions.ts';
import { recorded } from '../../../../test/support/api/recorded-answers.ts';

interface Question {
  readonly metadata: ObjectMeta;
  readonly old?: ObjectMeta;
  readonly namespaced: boolean;
}

interface Answer {
  readonly causes: readonly { readonly type: string; readonly field: string }[];
}

function kindIn(scope: string): Kind {
  const names = { plural: 'things', kind: 'Thing' };
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }];
  const [kind] = customKinds(draftOf({ spec: { group: 'example.com', scope, names, versions } }));
  return kind ?? expect.fail('no kind');
}

const kinds = { true: kindIn('Namespaced'), false: kindIn('Cluster') };

/** The registry sets the generation, and asks for a version where one is needed. */
const setElsewhere: ReadonlySet<string> = new Set(['without a resourceVersion', 'a smaller generation']);
const cases = recorded<Question, Answer>('metadata').filter(({ name }) => !setElsewhere.has(name));

test.each(cases)('$name', ({ in: { metadata, namespaced, old }, out }) => {
  const kind = kinds[`${namespaced}`];
  const object = (meta: ObjectMeta): ApiObject => ({ apiVersion: 'example.com/v1', kind: 'Thing', metadata: meta });
  const errors =
    old === undefined ? validateCreate(kind, object(metadata)) : validateUpdate(kind, object(metadata), object(old));
  // Berth says which finalizer it is.
  const fields = errors.map(({ path }) => path.replace(/^(metadata\.finalizers)\[\d+\]$/, '$1'));
  expect(fields.sort()).toEqual(out.causes.map(({ field }) => field).sort());
});
