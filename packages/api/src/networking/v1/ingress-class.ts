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
  description: 'An object with settings of the controller.',
  fields: {
    apiGroup: text(1, 'Its API group; absent for core.', { keepZero: true }),
    kind: required(text(2, 'Its kind.')),
    name: required(text(3, 'Its name.')),
    scope: text(4, 'Whether it belongs to the cluster or to a namespace.', {
      keepZero: true,
      default: 'Cluster',
      values: ['Cluster', 'Namespace'],
    }),
    namespace: text(5, 'Its namespace.', { keepZero: true, format: dnsLabel }),
  },
  check(reference, faults) {
    checkTypedReference(reference, faults);
    const { scope, namespace } = reference;
    if (scope === 'Namespace' && namespace === undefined)
      faults.required('namespace', "`parameters.scope` is set to 'Namespace'");
    if (scope === 'Cluster' && namespace !== undefined)
      faults.forbidden('namespace', "`parameters.scope` is set to 'Cluster'");
  },
});

export interface IngressClassSpec {
  readonly controller?: string;
  readonly parameters?: IngressClassParametersReference;
}

const ingressClassSpec: Message<IngressClassSpec> = message({
  name: 'networking.v1.IngressClassSpec',
  description: 'Which controller is meant.',
  fields: {
    controller: text(1, 'The name of the controller, like a path below a domain.', {
      immutable: true,
      format: domainPrefixedPath,
      bytesMax: 250,
    }),
    parameters: nested(2, 'Its settings.', ingressClassParametersReference),
  },
  check({ controller }, faults) {
    if (controller === undefined) faults.required('controller');
  },
});

export interface IngressClass extends ApiObject {
  readonly spec?: IngressClassSpec;
}

const ingressClassMessage: Message<IngressClass> = message({
  name: 'networking.v1.IngressClass',
  description: 'A kind of ingress controller that Ingresses can ask for.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'Which controller is meant.', ingressClassSpec, { default: {} }),
  },
});

export const ingressClass: Kind<IngressClass> = kind({
  group: 'networking.k8s.io',
  version: 'v1',
  kind: 'IngressClass',
  plural: 'ingressclasses',
  singular: 'ingressclass',
  shortNames: [],
  categories: [],
  namespaced: false,
  message: ingressClassMessage,
  verbs: allVerbs,
  subresources: [],
  nameFault: checkDnsSubdomain,
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Controller', 'The name of the controller.', ({ spec }) => spec?.controller ?? ''),
    textColumn('Parameters', 'Its settings.', ({ spec }) => {
      const { apiGroup, kind: parametersKind, name } = spec?.parameters ?? { kind: '', name: '' };
      if (name === '') return none;
      return apiGroup === undefined ? `${parametersKind}/${name}` : `${parametersKind}.${apiGroup}/${name}`;
    }),
    ageColumn,
  ],
  selectableFields: {},
});
