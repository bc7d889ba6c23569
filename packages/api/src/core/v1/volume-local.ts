import { isNegative, parseQuantity } from '../../quantity/quantity.ts';
import { required } from '../../schema/field.ts';
import { quantity, text } from '../../schema/field-builder.ts';
import { notSupported } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { pathWithoutBacksteps } from '../../schema/text-formats.ts';

export interface HostPathVolumeSource {
  readonly path: string;
  readonly type?: string;
}

export const hostPathVolumeSource: Message<HostPathVolumeSource> = message({
  name: 'core.v1.HostPathVolumeSource',
  description: 'A file or directory on the node.',
  fields: {
    path: required(text(1, 'Path on the node.', { format: pathWithoutBacksteps })),
    type: text(2, 'The required type of the path, and whether to create it. Empty skips the check.', {
      keepZero: true,
      default: '',
      mayBeEmpty: true,
      values: ['BlockDevice', 'CharDevice', 'Directory', 'DirectoryOrCreate', 'File', 'FileOrCreate', 'Socket'],
    }),
  },
});

export interface EmptyDirVolumeSource {
  readonly medium?: string;
  readonly sizeLimit?: string;
}

export const emptyDirVolumeSource: Message<EmptyDirVolumeSource> = message({
  name: 'core.v1.EmptyDirVolumeSource',
  description: 'A temporary directory that exists as long as the pod is on its node.',
  fields: {
    medium: text(1, "Empty for the node's disk, Memory for a tmpfs."),
    sizeLimit: quantity(2, 'The maximum size of the volume.'),
  },
  check({ medium = '', sizeLimit = '0' }, errors) {
    if (medium.startsWith('HugePages')) errors.forbidden('medium', notSupported('huge pages'));
    if (isNegative(parseQuantity(sizeLimit)))
      errors.invalid('sizeLimit', sizeLimit, 'must be greater than or equal to 0');
  },
});
