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
    key: 'folder.berth.dev/clone',
    kinds: ['PersistentVolume', 'VolumeSnapshotContent'],
    schema: anyText(),
    effect: 'The task that fills or removes the directory.',
    onInvalid: 'warn',
    setBy: 'controller',
    kept: 'always',
  },
];
