import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { text, textMap } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface VolumeAttributesClass extends ApiObject {
  readonly driverName: string;
  readonly parameters?: Readonly<Record<string, string>>;
}

const volumeAttributesClassMessage: Message<VolumeAttributesClass> = message({
  name: 'storage.v1.VolumeAttributesClass',
  description: 'Attributes of volumes that can change while they are in use.',
  fields: {
    ...apiObjectFields,
    driverName: required(text(2, 'The CSI driver that the attributes apply to.', { immutable: true })),
    parameters: textMap(3, 'Options that are passed to the driver.', { immutable: true }),
  },
});

export const volumeAttributesClass: Kind<VolumeAttributesClass> = kind({
  group: 'storage.k8s.io',
  version: 'v1',
  kind: 'VolumeAttributesClass',
  plural: 'volumeattributesclasses',
  singular: 'volumeattributesclass',
  shortNames: ['vac'],
  namespaced: false,
  message: volumeAttributesClassMessage,
  verbs: allVerbs,
  subresources: [],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  noEffect: 'modifying volume attributes is not supported yet',
  columns: [
    nameColumn,
    textColumn('DriverName', 'The CSI driver that the attributes apply to.', ({ driverName }) => driverName),
    ageColumn,
  ],
});
