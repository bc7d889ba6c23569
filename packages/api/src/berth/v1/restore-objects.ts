import { required } from '../../schema/field.ts';
import { choice, flag, list, text, texts } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

export interface RestoreWorkload {
  readonly kind: 'Deployment' | 'StatefulSet' | 'DaemonSet';
  readonly name: string;
  readonly revisions?: readonly string[];
}

export interface RestoreObjects {
  readonly backup?: string;
  readonly target?: string;
  readonly namespace?: string;
  readonly stack?: string;
  readonly skipMissing?: boolean;
  readonly includeSourceReferences?: boolean;
  readonly workloads?: readonly RestoreWorkload[];
  readonly images?: readonly string[];
}

const workload: Message<RestoreWorkload> = message({
  name: 'berth.v1.RestoreWorkload',
  description: 'A workload, and the revisions that may run besides the template of its spec.',
  fields: {
    kind: required(choice(1, 'Its kind.', { values: ['Deployment', 'StatefulSet', 'DaemonSet'] })),
    name: required(text(2, 'Its name.')),
    revisions: texts(3, 'The names of the revisions that served at the time of the backup, the stable one first.'),
  },
});

export const restoreObjects: Message<RestoreObjects> = message({
  name: 'berth.v1.RestoreObjects',
  description: 'The objects that a client writes after the volumes have switched, and the arguments of its command.',
  fields: {
    backup: text(1, 'The name of the backup. This field and the next two are required without stack.'),
    target: text(2, 'The name of its BackupTarget.'),
    namespace: text(3, 'The namespace that was backed up.'),
    skipMissing: flag(4, 'The command had --skip-missing.'),
    includeSourceReferences: flag(5, 'The command had --include-source-references.'),
    workloads: list(6, 'The workloads whose later revisions are stopped before the volumes are unlocked.', workload),
    images: texts(7, 'The images whose tags have moved since the backup, as TAG@DIGEST. The workloads get these.'),
    stack: text(8, 'The stack that is rolled back with its data. The objects are then those of a release.'),
  },
});

/** The command that writes the objects into the namespace `into`. Validation keeps shell syntax out of the names. */
export function restoreCommandOf(objects: RestoreObjects, into: string): string {
  if (objects.stack) return `berth stack rollback ${objects.stack} -n ${into} --data`;
  const { backup, includeSourceReferences, namespace, skipMissing, target } = objects;
  const flags = [
    // The first attempt has sealed the namespace if it was meant to, and a seal stays.
    into !== namespace && `--into ${into} --no-isolate`,
    target !== 'default' && `--target ${target}`,
    skipMissing && '--skip-missing',
    includeSourceReferences && '--include-source-references',
  ];
  return [`berth backup restore ${backup} -n ${namespace} --replace`, ...flags.filter(Boolean)].join(' ');
}
