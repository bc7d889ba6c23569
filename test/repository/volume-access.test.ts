import { expect, test } from 'vitest';
import { readCode, sourceFiles } from './source-tree.ts';

/** The simulation checks the product, so it reads the stored values itself. */
const sources = sourceFiles()
  .filter((file) => /^packages\/(?!simulation\/)[^/]+\/src\/.*\.tsx?$/.test(file))
  .filter((file) => !file.includes('/migrations/'))
  .map((file) => ({ file: file.slice('packages/'.length), code: readCode(file) }));

const filesWith = (pattern: RegExp) => sources.flatMap(({ code, file }) => (pattern.test(code) ? file : []));

/** It has `awaitsRestore`, which users of release 0.3.0 may still call with a volume. */
const declaration = 'api/src/volume/backup-annotations.ts';
const access = 'api/src/volume/volume-access.ts';

test('only volumeAccess reads the lock of a restore', () => {
  expect(filesWith(/\[restoringAnnotation\](?!:)|restoringAnnotation in /)).toEqual([declaration, access]);
  expect(filesWith(/berth\.dev\/restoring\b/)).toEqual([declaration]);
  expect(filesWith(/(?<!function )\bawaitsRestore\b(?![,}]| }|\([\w.]*claim\))/)).toEqual([]);
});

test('only volumeAccess, and the code that changes them, reads conflicts and adoptions', () => {
  const names = '\\b(?:adoption|conflict)\\b';
  expect(filesWith(new RegExp(`volumeHistoryOf\\(.*\\)\\.${names}|${names}[^}]*} = volumeHistoryOf`))).toEqual([
    'api/src/storage/v1/directory-reports.ts',
    access,
    'controllers/src/volume-copy/adoption-controller.ts',
    'controllers/src/volume-copy/claimed-volume.ts',
  ]);
});

test('only volumeAccess, and the controller of moves, asks whether a move has locked its volume', () => {
  expect(filesWith(/\bmove\??\.phase [!=]== '(?:Copying|Stopping)'/)).toEqual([
    access,
    'controllers/src/volume-copy/move-steps.ts',
  ]);
});

test('one file reads and writes the stored form of a standby copy', () => {
  expect(filesWith(/\b(?:volumeCopiesOf|withVolumeCopies)\(|\.isFailingOver\b/)).toEqual([
    'api/src/volume/standby-state.ts',
    'api/src/volume/volume-copies.ts',
  ]);
});
