import type { FaultList } from '../../errors/fault-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { bytes, flag, int32, list, nested, text, time } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-facts.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

/** What a server of the cluster is called when it asks the server behind an APIService in the name of others. */
export const frontProxyName = 'system:front-proxy';

export interface APIServiceReference {
  readonly namespace?: string;
  readonly name?: string;
  readonly port?: number;
}

const apiServiceReference: Message<APIServiceReference> = message({
  name: 'apiregistration.v1.ServiceReference',
  description: 'A service of the cluster.',
  fields: {
    namespace: text(1, 'Its namespace.'),
    name: text(2, 'Its name.'),
    port: int32(3, 'Its port.', { default: 443, min: 1, max: 65535 }),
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
  description: 'Who serves a version of an API group.',
  fields: {
    service: nested(1, 'The server behind it; absent for what this one serves.', apiServiceReference),
    group: text(2, 'The group.'),
    version: text(3, 'The version.'),
    insecureSkipTLSVerify: flag(4, 'Whether the certificate of the server is not looked at.'),
    caBundle: bytes(5, 'Certificates of those who may vouch for the server, PEM in base64.'),
    groupPriorityMinimum: required(int32(7, 'Groups with more come first in discovery.', { min: 1, max: 20_000 })),
    versionPriority: required(int32(8, 'Versions with more come first within their group.', { min: 1, max: 1000 })),
  },
});

export interface APIServiceCondition {
  readonly type: string;
  readonly status: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

const apiServiceCondition: Message<APIServiceCondition> = message({
  name: 'apiregistration.v1.APIServiceCondition',
  description: 'One observation about an APIService.',
  fields: {
    type: required(text(1, 'What is observed: Available.')),
    status: required(text(2, 'Whether it is so.', { values: ['False', 'True', 'Unknown'] })),
    lastTransitionTime: time(3, 'When status last changed.'),
    reason: text(4, 'Why, as one word.'),
    message: text(5, 'Why, in a sentence.'),
  },
});

export interface APIServiceStatus {
  readonly conditions?: readonly APIServiceCondition[];
}

const apiServiceStatus: Message<APIServiceStatus> = message({
  name: 'apiregistration.v1.APIServiceStatus',
  description: 'Whether the server answers.',
  fields: { conditions: list(1, 'Observations.', apiServiceCondition, mergedBy('type')) },
});

export interface APIService extends ApiObject {
  readonly spec: APIServiceSpec;
  readonly status?: APIServiceStatus;
}

const apiServiceMessage: Message<APIService> = message({
  name: 'apiregistration.v1.APIService',
  description: 'Says which server answers for a version of an API group. Its name is VERSION.GROUP.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The version, and who serves it.', apiServiceSpec)),
    status: nested(3, 'Whether the server answers.', apiServiceStatus, { default: {} }),
  },
});

function check({ metadata, spec }: APIService, faults: FaultList): void {
  const { caBundle = '', group = '', insecureSkipTLSVerify, service, version = '' } = spec;
  const name = `${version}.${group}`;
  if (metadata.name !== name)
    faults.within('metadata', () =>
      faults.invalid('name', metadata.name, `must be \`spec.version+"."+spec.group\`: ${name}`),
    );
  faults.enter('spec');
  if (group === '' && version !== 'v1')
    faults.required('group', 'only v1 may have an empty group and it better be legacy kube');
  if (service !== undefined) {
    if ((service.namespace ?? '') === '') faults.within('service', () => faults.required('namespace'));
    if ((service.name ?? '') === '') faults.within('service', () => faults.required('name'));
  } else if (caBundle !== '' || insecureSkipTLSVerify === true)
    faults.invalid('service', null, 'local APIServices may not have a caBundle or insecureSkipTLSVerify');
  if (insecureSkipTLSVerify === true && caBundle !== '')
    faults.invalid('insecureSkipTLSVerify', true, 'may not be true if caBundle is present');
  faults.leave();
}

export const apiService: Kind<APIService> = kind({
  group: 'apiregistration.k8s.io',
  version: 'v1',
  kind: 'APIService',
  plural: 'apiservices',
  singular: 'apiservice',
  shortNames: [],
  categories: ['api-extensions'],
  namespaced: false,
  message: apiServiceMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  // That of the core group ends with its dot.
  nameFault: (name) => (name === 'v1.' ? undefined : checkDnsSubdomain(name)),
  specChanged: specDiffers,
  checkCreate: check,
  checkUpdate: (object, _old, faults) => check(object, faults),
  columns: [
    nameColumn,
    textColumn('Service', 'Who answers.', ({ spec: { service } }) =>
      service === undefined ? 'Local' : `${service.namespace}/${service.name}`,
    ),
    textColumn('Available', 'Whether the server answers.', ({ status }) => {
      const available = status?.conditions?.find(({ type }) => type === 'Available');
      return available === undefined
        ? 'Unknown'
        : available.status === 'True'
          ? 'True'
          : `False (${available.reason ?? ''})`;
    }),
    ageColumn,
  ],
  selectableFields: {},
});
