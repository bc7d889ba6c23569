import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
import { required } from '../../schema/field.ts';
import { bytes, flag, int32, list, nested, text, time } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

/** The identity with which the API server proxies user requests to an aggregated API server. */
export const frontProxyName = 'system:front-proxy';

export interface APIServiceReference {
  readonly namespace?: string;
  readonly name?: string;
  readonly port?: number;
}

const apiServiceReference: Message<APIServiceReference> = message({
  name: 'apiregistration.v1.ServiceReference',
  description: 'A reference to the Service of an aggregated API server.',
  fields: {
    namespace: text(1, 'The namespace of the Service.'),
    name: text(2, 'The name of the Service.'),
    port: int32(3, 'The port of the Service.', { default: 443, min: 1, max: 65535 }),
  },
});

export interface APIServiceSpec {
  readonly service?: APIServiceReference;
  readonly group?: string;
  readonly version?: string;
  readonly insecureSkipTLSVerify?: boolean;
  readonly caBundle?: string;
  readonly groupPriorityMinimum: number;
  readonly versionPriority: number;
}

const apiServiceSpec: Message<APIServiceSpec> = message({
  name: 'apiregistration.v1.APIServiceSpec',
  description: 'An API group version and the server that serves it.',
  fields: {
    service: nested(
      1,
      'The Service of the aggregated API server. Absent if the API is served locally.',
      apiServiceReference,
    ),
    group: text(2, 'The name of the API group.'),
    version: text(3, 'The API version.'),
    insecureSkipTLSVerify: flag(4, "Whether to skip verification of the server's TLS certificate."),
    caBundle: bytes(5, 'CA certificates for verifying the server, as base64-encoded PEM.'),
    groupPriorityMinimum: required(
      int32(7, 'Groups with a higher priority come first in discovery.', { min: 1, max: 20_000 }),
    ),
    versionPriority: required(
      int32(8, 'Versions with a higher priority come first within their group.', { min: 1, max: 1000 }),
    ),
  },
});

const apiServiceCondition: Message<BasicCondition> = message({
  name: 'apiregistration.v1.APIServiceCondition',
  description: 'A condition of an APIService.',
  fields: {
    type: required(text(1, 'The type of the condition: Available.')),
    status: required(text(2, 'The status of the condition.', { values: ['False', 'True', 'Unknown'] })),
    lastTransitionTime: time(3, 'The time at which the status last changed.'),
    reason: text(4, 'A machine-readable reason in CamelCase.'),
    message: text(5, 'A human-readable explanation.'),
  },
});

export interface APIServiceStatus {
  readonly conditions?: readonly BasicCondition[];
}

const apiServiceStatus: Message<APIServiceStatus> = message({
  name: 'apiregistration.v1.APIServiceStatus',
  description: 'The observed state of an APIService.',
  fields: { conditions: list(1, 'The current conditions.', apiServiceCondition, mergedBy('type')) },
});

export interface APIService extends ApiObject {
  readonly spec: APIServiceSpec;
  readonly status?: APIServiceStatus;
}

const apiServiceMessage: Message<APIService> = message({
  name: 'apiregistration.v1.APIService',
  description: 'Registers the server for an API group version. Its name must be VERSION.GROUP.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The API group version and its server.', apiServiceSpec)),
    status: nested(3, 'Whether the server is available.', apiServiceStatus, { default: {} }),
  },
});

function check({ metadata, spec }: APIService, errors: FieldErrorList): void {
  const { caBundle = '', group = '', insecureSkipTLSVerify, service, version = '' } = spec;
  const name = `${version}.${group}`;
  if (metadata.name !== name)
    errors.within('metadata', () =>
      errors.invalid('name', metadata.name, `must be \`spec.version+"."+spec.group\`: ${name}`),
    );
  errors.enter('spec');
  if (group === '' && version !== 'v1')
    errors.required('group', 'only v1 may have an empty group and it better be legacy kube');
  if (service !== undefined) {
    if ((service.namespace ?? '') === '') errors.within('service', () => errors.required('namespace'));
    if ((service.name ?? '') === '') errors.within('service', () => errors.required('name'));
  } else if (caBundle !== '' || insecureSkipTLSVerify === true)
    errors.invalid('service', null, 'local APIServices may not have a caBundle or insecureSkipTLSVerify');
  if (insecureSkipTLSVerify === true && caBundle !== '')
    errors.invalid('insecureSkipTLSVerify', true, 'may not be true if caBundle is present');
  errors.leave();
}

export const apiService: Kind<APIService> = kind({
  group: 'apiregistration.k8s.io',
  version: 'v1',
  kind: 'APIService',
  plural: 'apiservices',
  singular: 'apiservice',
  categories: ['api-extensions'],
  namespaced: false,
  message: apiServiceMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  // The core group has an empty name, so its APIService is named `v1.`.
  nameError: (name) => (name === 'v1.' ? undefined : checkDnsSubdomain(name)),
  specChanged: specDiffers,
  checkCreate: check,
  checkUpdate: (object, _old, errors) => check(object, errors),
  columns: [
    nameColumn,
    textColumn('Service', 'The Service that serves the API, or Local.', ({ spec: { service } }) =>
      service === undefined ? 'Local' : `${service.namespace}/${service.name}`,
    ),
    textColumn('Available', 'Whether the server is available.', ({ status }) => {
      const available = status?.conditions?.find(({ type }) => type === 'Available');
      return available === undefined
        ? 'Unknown'
        : available.status === 'True'
          ? 'True'
          : `False (${available.reason ?? ''})`;
    }),
    ageColumn,
  ],
});
