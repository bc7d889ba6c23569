import { readFileSync } from 'node:fs';
import { type AdmissionAttributes, type ApiObject, expressionValues, type ValidatingAdmissionPolicy } from '@berth/api';
import { statusReasons } from '@berth/api/basics';
import { expect, test } from 'vitest';
import type { PolicyContext } from '../../../api/src/admission/policy-use.ts';
import type { ValidatingAdmissionPolicyBinding } from '../../../api/src/admissionregistration/v1/validating-admission-policy-binding.ts';
import { policyOutcome } from '../../src/admission/policy-outcome.ts';

interface Recorded {
  readonly name: string;
  readonly in: {
    readonly policies: readonly ValidatingAdmissionPolicy[];
    readonly bindings: readonly ValidatingAdmissionPolicyBinding[];
    readonly namespaces: readonly ApiObject[];
    readonly params?: readonly (ApiObject & { readonly apiVersion: string; readonly kind: string })[];
    readonly request: {
      readonly operation: AdmissionAttributes['operation'];
      readonly object: ApiObject | null;
      readonly oldObject?: ApiObject;
      readonly subresource?: string;
      readonly user?: { readonly Name: string };
    };
  };
  readonly out: object;
}

/** Results recorded from Kubernetes' own libraries. */
const recorded = JSON.parse(
  readFileSync(new URL('./admission-policies.json', import.meta.url), 'utf8'),
) as readonly Recorded[];

function contextOf({ namespaces, params = [], request }: Recorded['in']): PolicyContext {
  const { object, oldObject = null, operation, subresource = '', user } = request;
  const { name = '', namespace = '' } = (object ?? oldObject)?.metadata ?? {};
  const resource = { group: 'apps', version: 'v1', resource: 'deployments' };
  const attributes: AdmissionAttributes = {
    operation,
    resource,
    subresource,
    kind: { group: 'apps', version: 'v1', kind: 'Deployment' },
    name,
    namespace,
    object: object as object as AdmissionAttributes['object'],
    oldObject: oldObject as object as AdmissionAttributes['object'],
    dryRun: false,
    user: { user: user?.Name ?? '', groups: [] },
  };
  const around = namespaces.find(({ metadata }) => metadata.name === namespace);
  const values = expressionValues({
    attributes,
    namespace: (around as object as AdmissionAttributes['object']) ?? null,
    authorize: () => ({ allowed: false }),
  });
  return {
    attributes,
    versions: [resource],
    namespaceLabels: around?.metadata.labels ?? {},
    values: async () => values,
    settings: ({ apiVersion, kind }) => ({
      namespaced: true,
      objects: params.filter((one) => one.apiVersion === apiVersion && one.kind === kind),
    }),
  };
}

test.each(recorded)('$name', async ({ in: given, out }) => {
  const { annotations, denials, warnings } = await policyOutcome(given.policies, given.bindings, contextOf(given));
  const [rejection] = denials;
  const reason = rejection?.reason as keyof typeof statusReasons | undefined;
  expect({
    allowed: rejection === undefined,
    annotations: [...annotations.keys()],
    warnings: warnings.length,
    ...(reason === undefined ? {} : { code: statusReasons[reason].httpCode, reason }),
  }).toEqual(out);
});
