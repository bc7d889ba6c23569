import { required } from '../../schema/field.ts';
import { flag, int32, nested, text, textMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { driverName, pathWithoutBacksteps } from '../../schema/text-formats.ts';
import { checkDnsLabel, checkDnsSubdomain } from '../../text/name-format.ts';
import { type SecretReference, secretReference } from './secret-reference.ts';
import type { ISCSIVolumeSource } from './volume-network.ts';

export interface LocalVolumeSource {
  readonly path: string;
  readonly fsType?: string;
}

export const localVolumeSource: Message<LocalVolumeSource> = message({
  name: 'core.v1.LocalVolumeSource',
  description: 'A directory or disk on one node.',
  fields: {
    path: required(text(1, 'The path of the directory or disk on the node.', { format: pathWithoutBacksteps })),
    fsType: text(2, 'The file system type, if the path is a block device.', { keepZero: true }),
  },
});

export interface CSIPersistentVolumeSource {
  readonly driver: string;
  readonly volumeHandle: string;
  readonly readOnly?: boolean;
  readonly fsType?: string;
  readonly volumeAttributes?: Readonly<Record<string, string>>;
  readonly controllerPublishSecretRef?: SecretReference;
  readonly nodeStageSecretRef?: SecretReference;
  readonly nodePublishSecretRef?: SecretReference;
  readonly controllerExpandSecretRef?: SecretReference;
  readonly nodeExpandSecretRef?: SecretReference;
}

export const csiPersistentVolumeSource: Message<CSIPersistentVolumeSource> = message({
  name: 'core.v1.CSIPersistentVolumeSource',
  description: 'A volume provided by a CSI driver.',
  fields: {
    driver: required(text(1, 'The name of the driver.', { format: driverName })),
    volumeHandle: required(text(2, 'The ID by which the driver identifies the volume.')),
    readOnly: flag(3, 'Whether the volume is mounted read-only.'),
    fsType: text(4, 'The file system type, e.g. ext4.'),
    volumeAttributes: textMap(5, 'Driver-specific attributes of the volume.'),
    controllerPublishSecretRef: nested(6, 'The Secret for attaching the volume.', secretReference),
    nodeStageSecretRef: nested(7, 'The Secret for staging the volume on a node.', secretReference),
    nodePublishSecretRef: nested(8, 'The Secret for mounting the volume.', secretReference),
    controllerExpandSecretRef: nested(9, 'The Secret for expanding the volume.', secretReference),
    nodeExpandSecretRef: nested(10, 'The Secret for expanding the file system on a node.', secretReference),
  },
  check(source, errors) {
    for (const field of [
      'controllerPublishSecretRef',
      'nodePublishSecretRef',
      'controllerExpandSecretRef',
      'nodeExpandSecretRef',
    ] as const)
      for (const [part, check] of [
        ['name', checkDnsSubdomain],
        ['namespace', checkDnsLabel],
      ] as const) {
        const value = source[field]?.[part];
        if (value !== undefined) errors.invalidIf(`${field}.${part}`, value, check(value));
        else if (source[field] !== undefined) errors.required(`${field}.${part}`);
      }
  },
});

export interface ISCSIPersistentVolumeSource extends Omit<ISCSIVolumeSource, 'secretRef'> {
  readonly secretRef?: SecretReference;
}

export const iscsiPersistentVolumeSource: Message<ISCSIPersistentVolumeSource> = message({
  name: 'core.v1.ISCSIPersistentVolumeSource',
  description: 'An iSCSI disk.',
  fields: {
    targetPortal: required(text(1, 'The address of the iSCSI target portal.')),
    iqn: required(text(2, 'The iSCSI qualified name of the target.')),
    lun: required(int32(3, 'The logical unit number (LUN) on the target.')),
    iscsiInterface: text(4, 'The name of the iSCSI interface.', { default: 'default' }),
    fsType: text(5, 'The file system type, e.g. ext4.'),
    readOnly: flag(6, 'Whether the volume is mounted read-only.'),
    portals: texts(7, 'Additional target portals.', atomicList),
    chapAuthDiscovery: flag(8, 'Whether target discovery uses CHAP authentication.'),
    chapAuthSession: flag(11, 'Whether the session uses CHAP authentication.'),
    secretRef: nested(10, 'The Secret that holds the CHAP credentials.', secretReference),
    initiatorName: text(12, 'A custom iSCSI initiator name.', { keepZero: true }),
  },
});
