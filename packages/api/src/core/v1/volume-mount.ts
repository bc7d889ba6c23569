import { required } from '../../schema/field.ts';
import { flag, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkVolumeMount } from './volume-validation.ts';

export interface VolumeMount {
  readonly name: string;
  readonly readOnly?: boolean;
  readonly mountPath: string;
  readonly subPath?: string;
  readonly mountPropagation?: string;
  readonly subPathExpr?: string;
  readonly recursiveReadOnly?: string;
}

export const volumeMount: Message<VolumeMount> = message({
  name: 'core.v1.VolumeMount',
  description: 'Mounts a volume in a container.',
  fields: {
    name: required(text(1, 'Name of a volume of the pod.')),
    readOnly: flag(2, 'Whether the volume is mounted read-only.'),
    mountPath: required(text(3, 'Path in the container.')),
    subPath: text(4, 'Path within the volume to mount instead of its root.'),
    mountPropagation: text(5, 'How mounts propagate between the host and the container. Defaults to None.', {
      keepZero: true,
      values: ['Bidirectional', 'HostToContainer', 'None'],
    }),
    subPathExpr: text(6, 'Like subPath, but $(NAME) expands to an environment variable.'),
    recursiveReadOnly: text(7, 'Whether nested mounts are also read-only.', {
      keepZero: true,
      values: ['Disabled', 'Enabled', 'IfPossible'],
    }),
  },
  check: checkVolumeMount,
});

export interface VolumeDevice {
  readonly name: string;
  readonly devicePath: string;
}

export const volumeDevice: Message<VolumeDevice> = message({
  name: 'core.v1.VolumeDevice',
  description: 'Maps a raw block volume into a container.',
  fields: {
    name: required(text(1, 'Name of a volume of the pod.')),
    devicePath: required(text(2, 'Path of the device in the container.')),
  },
});
