import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkIpAddress } from '../../text/ip-address.ts';

export interface ParentReference {
  readonly group?: string;
  readonly resource: string;
  readonly namespace?: string;
  readonly name: string;
}

const parentReference: Message<ParentReference> = message({
  name: 'networking.v1.ParentReference',
  description: 'A reference to the object that an address is allocated to.',
  fields: {
    group: text(1, 'The API group of the object. Absent for the core group.'),
    resource: required(text(2, 'The plural resource name of the object.')),
    namespace: text(3, 'The namespace of the object.'),
    name: required(text(4, 'The name of the object.')),
  },
});

export interface IPAddressSpec {
  readonly parentRef: ParentReference;
}

const ipAddressSpec: Message<IPAddressSpec> = message({
  name: 'networking.v1.IPAddressSpec',
  description: 'The owner of an IP address.',
  fields: {
    parentRef: required(
      nested(1, 'The object that the address is allocated to.', parentReference, { immutable: true }),
    ),
  },
});

export interface IPAddress extends ApiObject {
  readonly spec: IPAddressSpec;
}

const ipAddressMessage: Message<IPAddress> = message({
  name: 'networking.v1.IPAddress',
  description: 'An IP address that is allocated to an object.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The owner of the address.', ipAddressSpec)),
  },
});

export const ipAddressKind: Kind<IPAddress> = kind({
  group: 'networking.k8s.io',
  version: 'v1',
  kind: 'IPAddress',
  plural: 'ipaddresses',
  singular: 'ipaddress',
  shortNames: ['ip'],
  namespaced: false,
  message: ipAddressMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkIpAddress,
  noEffect: 'the IPAddresses of Services are managed automatically, and others do not reserve an address',
  columns: [
    nameColumn,
    textColumn('ParentRef', 'The object that the address is allocated to.', ({ spec }) => {
      const { group, name, namespace, resource } = spec?.parentRef ?? { name: '', resource: '' };
      const place = namespace === undefined ? name : `${namespace}/${name}`;
      return `${group === undefined ? resource : `${resource}.${group}`}/${place}`;
    }),
    ageColumn,
  ],
  selectableFields: { 'spec.parentRef.name': ({ spec }) => spec?.parentRef?.name },
});
