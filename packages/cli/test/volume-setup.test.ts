import { expect, test } from 'vitest';
import { setupReport, volumeArguments } from '../src/service/volume-setup.ts';

test('another machine gets a flag only if the user has passed one', () => {
  const flags = [{ loopFile: true }, { loopFile: false }, { loopFile: true, volumeDisk: '/dev/sdb' }];
  expect(flags.map(volumeArguments)).toEqual([[], ['--no-loop-file'], ['--volume-disk', '/dev/sdb']]);
});

test('an installation that leaves the volumes without reflinks says why, and names the command', () => {
  expect(setupReport({ outcome: 'unavailable', text: 'the machine has no loop devices' }, 'web', {})).toMatchObject({
    state: 'warning',
    detail: 'no loop file, because the machine has no loop devices',
    remedy: expect.stringMatching(/berth node storage web --loop-file$/),
  });
  expect(setupReport({ outcome: 'in use', text: 'ext4 at /volumes' }, 'web', {})).toMatchObject({
    state: 'warning',
    remedy: 'berth node storage web --loop-file',
  });
});

test('a repeated installation passes only if the volumes are on the disk that it names', () => {
  const present = { outcome: 'present', text: 'the disk /dev/sdb', disk: '/dev/sdb' } as const;
  expect([{}, { volumeDisk: '/dev/sdb' }].map((flags) => setupReport(present, 'web', flags).state)).toEqual([
    'passed',
    'passed',
  ]);
  expect(setupReport(present, 'web', { volumeDisk: '/dev/sdc' })).toMatchObject({
    state: 'warning',
    remedy: 'berth node storage web --disk /dev/sdc',
  });
});
