import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, none, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, domainPrefixedPath } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkTypedReference } from './ingress-backend.ts';

export interface IngressClassParametersReference {
  readonly apiGroup?: string;
  readonly kind: string;
  readonly name: string;
  readonly scope?: string;
  readonly namespace?: string;
}

const ingressClassParametersReference: Message<IngressClassParametersReference> = message({
  name: 'networking.v1.IngressClassParametersReference',
  description: 'A reference to an object with parameters for the controller.',
  fields: {
    apiGroup: text(1, 'The API group of the object. Absent for the core group.', { keepZero: true }),
    kind: required(text(2, 'The kind of the object.')),
    name: required(text(3, 'The name of the object.')),
    scope: text(4, 'Whether the object is cluster-scoped or namespaced.', {
      keepZero: true,
      default: 'Cluster',
      values: ['Cluster', 'Namespace'],
    }),
    namespace: text(5, 'The namespace of the object.', { keepZero: true, format: dnsLabel }),
  },
  check(reference, errors) {
    checkTypedReference(reference, errors);
    const { scope, namespace } = reference;
    if (scope === 'Namespace' && namespace === undefined)
      errors.required('namespace', "`parameters.scope` is set to 'Namespace'");
    if (scope === 'Cluster' && namespace !== undefined)
      errors.forbidden('namespace', "`parameters.scope` is set to 'Cluster'");
  },
});

export interface IngressClassSpec {
  readonly controller?: string;
  readonly parameters?: IngressClassParametersReference;
}

const ingressClassSpec: Message<IngressClassSpec> = message({
  name: 'networking.v1.IngressClassSpec',
  description: 'The controller that implements the class, and its parameters.',
  fields: {
    controller: text(1, 'The name of the controller, e.g. example.com/ingress.', {
      immutable: true,
      format: domainPrefixedPath,
      bytesMax: 250,
    }),
    parameters: nested(2, 'The parameters for the controller.', ingressClassParametersReference),
  },
  check({ controller }, errors) {
    if (controller === undefined) errors.required('controller');
  },
});

export interface IngressClass extends ApiObject {
  readonly spec?: IngressClassSpec;
}

const ingressClassMessage: Message<IngressClass> = message({
  name: 'networking.v1.IngressClass',
  description: 'A class of Ingresses that one ingress controller implements.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The controller that implements the class, and its parameters.', ingressClassSpec, { default: {} }),
  },
});

export const ingressClass: Kind<IngressClass> = kind({
  group: 'networking.k8s.io',
  version: 'v1',
  kind: 'IngressClass',
  plural: 'ingressclasses',
  singular: 'ingressclass',
  namespaced: false,
  message: ingressClassMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Controller', 'The name of the controller.', ({ spec }) => spec?.controller ?? ''),
    textColumn('Parameters', 'The parameters object.', ({ spec }) => {
      const { apiGroup, kind: parametersKind, name } = spec?.parameters ?? { kind: '', name: '' };
      if (name === '') return none;
      return apiGroup === undefined ? `${parametersKind}/${name}` : `${parametersKind}.${apiGroup}/${name}`;
    }),
    ageColumn,
  ],
});
