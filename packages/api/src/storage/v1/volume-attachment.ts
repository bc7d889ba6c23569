import { type PersistentVolumeSpec, persistentVolumeSpec } from '../../core/v1/persistent-volume-spec.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { flag, int32, nested, text, textMap, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsSubdomain, driverName } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface VolumeAttachmentSource {
  readonly persistentVolumeName?: string;
  readonly inlineVolumeSpec?: PersistentVolumeSpec;
}

const volumeAttachmentSource: Message<VolumeAttachmentSource> = message({
  name: 'storage.v1.VolumeAttachmentSource',
  description: 'The volume to attach.',
  fields: {
    persistentVolumeName: text(1, 'The name of a PersistentVolume.', { keepZero: true, format: dnsSubdomain }),
    inlineVolumeSpec: nested(2, 'The spec of an inline volume, which has no PersistentVolume.', persistentVolumeSpec),
  },
  check(source, errors) {
    if (Object.keys(source).length === 1) return;
    errors.discard('');
    errors.required('', 'must specify exactly one of inlineVolumeSpec and persistentVolumeName');
  },
});

export interface VolumeAttachmentSpec {
  readonly attacher: string;
  readonly source: VolumeAttachmentSource;
  readonly nodeName: string;
}

const volumeAttachmentSpec: Message<VolumeAttachmentSpec> = message({
  name: 'storage.v1.VolumeAttachmentSpec',
  description: 'The volume to attach and its target node.',
  fields: {
    attacher: required(text(1, 'The CSI driver that attaches the volume.', { format: driverName })),
    source: required(nested(2, 'The volume to attach.', volumeAttachmentSource)),
    nodeName: required(text(3, 'The name of the node.', { format: dnsSubdomain })),
  },
});

export interface VolumeError {
  readonly time?: string;
  readonly message?: string;
  readonly errorCode?: number;
}

const volumeError: Message<VolumeError> = message({
  name: 'storage.v1.VolumeError',
  description: 'An error from attaching or detaching a volume.',
  fields: {
    time: time(1, 'The time of the error.'),
    message: text(2, 'The error message.'),
    errorCode: int32(3, 'The error code from the driver.', { keepZero: true }),
  },
});

export interface VolumeAttachmentStatus {
  readonly attached: boolean;
  readonly attachmentMetadata?: Readonly<Record<string, string>>;
  readonly attachError?: VolumeError;
  readonly detachError?: VolumeError;
}

const volumeAttachmentStatus: Message<VolumeAttachmentStatus> = message({
  name: 'storage.v1.VolumeAttachmentStatus',
  description: 'Whether a volume is attached.',
  fields: {
    attached: required(flag(1, 'Whether the volume is attached.')),
    attachmentMetadata: textMap(2, 'Information from the driver that is passed to later mount calls.'),
    attachError: nested(3, 'Why attaching failed.', volumeError),
    detachError: nested(4, 'Why detaching failed.', volumeError),
  },
});

export interface VolumeAttachment extends ApiObject {
  readonly spec: VolumeAttachmentSpec;
  readonly status?: VolumeAttachmentStatus;
}

const volumeAttachmentMessage: Message<VolumeAttachment> = message({
  name: 'storage.v1.VolumeAttachment',
  description: 'Requests that a CSI driver attach a volume to a node.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The volume to attach and its target node.', volumeAttachmentSpec, { immutable: true })),
    status: nested(3, 'Whether the volume is attached.', volumeAttachmentStatus, { default: { attached: false } }),
  },
});

export const volumeAttachment: Kind<VolumeAttachment> = kind({
  group: 'storage.k8s.io',
  version: 'v1',
  kind: 'VolumeAttachment',
  plural: 'volumeattachments',
  singular: 'volumeattachment',
  namespaced: false,
  message: volumeAttachmentMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = { attached: false };
  },
  columns: [
    nameColumn,
    textColumn('Attacher', 'The CSI driver that attaches the volume.', ({ spec }) => spec.attacher),
    textColumn('PV', 'The name of the volume.', ({ spec }) => spec.source.persistentVolumeName ?? ''),
    textColumn('Node', 'The name of the node.', ({ spec }) => spec.nodeName),
    textColumn('Attached', 'Whether the volume is attached.', ({ status }) => String(status?.attached === true)),
    ageColumn,
  ],
});
