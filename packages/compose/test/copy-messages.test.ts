import { expect, test } from 'vitest';
import { captureFailure } from '../src/copies/copy-filling.ts';
import { certificateFault } from '../src/copies/preview-phases.ts';

test('a failed capture names the volume, and remedies for the user of a Compose file', () => {
  const error =
    'folder.berth.dev: node n1: too slow: raise berth.dev/backup-pause-seconds on the pod. To try again, create a new snapshot';
  expect(captureFailure('uploads', error)).toBe(
    'the volume uploads cannot be copied: node n1: too slow: raise berth.dev/backup-pause-seconds in the `annotations` of the services that mount it. If the node was only busy, repeat the command',
  );
});

test.each([
  ['no certificate for pr-1.test: refused. The next attempt is at 12:00.', 'Check that the DNS record *.test points'],
  [
    'Secret s keeps needing a new certificate. The next order is at 12:00.',
    'Choose another name, or push again after 12:00',
  ],
])('a preview whose certificate has the report %j names its remedy', (message, remedy) => {
  expect(certificateFault('pr-1.test', message)).toContain(remedy);
});
