import { type AnnotationRule, anyText, oneOf } from './annotation-rule.ts';

export const snapshotRules: readonly AnnotationRule[] = [
  {
    key: 'snapshot.storage.kubernetes.io/is-default-class',
    kinds: ['VolumeSnapshotClass'],
    schema: oneOf('true', 'false'),
    effect: 'Snapshots without a class use this one.',
    onInvalid: 'warn',
    setBy: 'writer',
  },
  {
    key: 'berth.dev/snapshot-moments',
    kinds: ['VolumeSnapshot'],
    schema: anyText(),
    effect:
      "Takes these members of the group from the node's [earlier data](point-in-time-recovery.md). `--at` sets it.",
    onInvalid: 'warn',
    setBy: 'writer',
  },
  {
    key: 'berth.dev/snapshot-group',
    kinds: ['VolumeSnapshot'],
    schema: anyText(),
    effect: 'Captures these claims and their host directories at one instant: `{"data": [], "wal": ["/srv/files"]}`.',
    onInvalid: 'warn',
    setBy: 'writer',
  },
  {
    key: 'berth.dev/snapshot-part',
    kinds: ['PersistentVolumeClaim'],
    schema: anyText(),
    effect: 'In the copy of a stack: the claim or directory of its source whose files it gets.',
    onInvalid: 'warn',
    setBy: 'writer',
  },
  {
    key: 'folder.berth.dev/clone',
    kinds: ['PersistentVolume', 'VolumeSnapshotContent'],
    schema: anyText(),
    effect: 'The task that fills or removes the directory.',
    onInvalid: 'warn',
    setBy: 'controller',
    kept: 'always',
  },
];
