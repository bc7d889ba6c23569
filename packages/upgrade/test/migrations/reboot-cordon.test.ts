import { expect, test } from 'vitest';
import { cordonAtStart, hasOwnCordon } from '../../src/migrations/reboot-cordon.ts';

test('a reboot of e44af5d owns the cordon unless the node was cordoned before', () => {
  expect([false, true].map((wasCordoned) => hasOwnCordon({ wasCordoned }))).toEqual([true, false]);
});

test.each([true, false])('a new reboot tells e44af5d whether to keep the cordon: %s', (isCordoned) => {
  const reboot = cordonAtStart({ isCordoned });
  expect([reboot.wasCordoned, hasOwnCordon(reboot)]).toEqual([isCordoned, false]);
});
