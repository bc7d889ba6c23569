import { required } from '../../schema/field.ts';
import { flag, int32, nested, text, textMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
import { type Message, message } from '../../schema/message.ts';
import { driverName, pathWithoutStepUp } from '../../schema/text-formats.ts';
import { checkDnsLabel, checkDnsSubdomain } from '../../text/name-format.ts';
import { type SecretReference, secretReference } from './secret-reference.ts';

export interface LocalVolumeSource {
  readonly path: string;
  readonly fsType?: string;
}

export const localVolumeSource: Message<LocalVolumeSource> = message({
  name: 'core.v1.LocalVolumeSource',
  description: 'A folder or disk of one node.',
  fields: {
    path: required(text(1, 'Where it is.', { format: pathWithoutStepUp })),
    fsType: text(2, 'Its file system, when it is a disk.', { keepZero: true }),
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
  description: 'A volume of a storage driver.',
  fields: {
    driver: required(text(1, 'The driver.', { format: driverName })),
    volumeHandle: required(text(2, 'How the driver calls the volume.')),
    readOnly: flag(3, 'Whether it cannot be written.'),
    fsType: text(4, 'Its file system.'),
    volumeAttributes: textMap(5, 'What the driver said when it made the volume.'),
    controllerPublishSecretRef: nested(6, 'Secret for attaching it.', secretReference),
    nodeStageSecretRef: nested(7, 'Secret for preparing it on a node.', secretReference),
    nodePublishSecretRef: nested(8, 'Secret for mounting it.', secretReference),
    controllerExpandSecretRef: nested(9, 'Secret for making it larger.', secretReference),
    nodeExpandSecretRef: nested(10, 'Secret for making its file system larger.', secretReference),
  },
  check(source, faults) {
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
        if (value !== undefined) faults.invalidIf(`${field}.${part}`, value, check(value));
        else if (source[field] !== undefined) faults.required(`${field}.${part}`);
      }
  },
});

export interface ISCSIPersistentVolumeSource {
  readonly targetPortal: string;
  readonly iqn: string;
  readonly lun: number;
  readonly iscsiInterface?: string;
  readonly fsType?: string;
  readonly readOnly?: boolean;
  readonly portals?: readonly string[];
  readonly chapAuthDiscovery?: boolean;
  readonly chapAuthSession?: boolean;
  readonly secretRef?: SecretReference;
  readonly initiatorName?: string;
}

export const iscsiPersistentVolumeSource: Message<ISCSIPersistentVolumeSource> = message({
  name: 'core.v1.ISCSIPersistentVolumeSource',
  description: 'A disk over iSCSI.',
  fields: {
    targetPortal: required(text(1, 'Address of the target.')),
    iqn: required(text(2, 'Name of the target.')),
    lun: required(int32(3, 'Number of the disk at the target.')),
    iscsiInterface: text(4, 'Interface that is used.', { default: 'default' }),
    fsType: text(5, 'Its file system.'),
    readOnly: flag(6, 'Whether it cannot be written.'),
    portals: texts(7, 'Further addresses of the target.', atomicList),
    chapAuthDiscovery: flag(8, 'Whether the search for targets needs a password.'),
    chapAuthSession: flag(11, 'Whether the session needs a password.'),
    secretRef: nested(10, 'The password.', secretReference),
    initiatorName: text(12, 'The name of the node for the target.', { keepZero: true }),
  },
});
