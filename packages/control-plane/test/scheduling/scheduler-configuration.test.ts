import { UsageError } from '@berth/flags';
import { expect, test } from 'vitest';
import { parseSchedulers } from '../../src/scheduling/scheduler-configuration.ts';
import { parseServerOptions } from '../../src/server-options.ts';

test('profiles are read from YAML or JSON, and the default scheduler uses pack unless it is listed', () => {
  const gpu = { schedulerName: 'gpu', strategy: 'stranding' };
  expect(parseSchedulers('profiles:\n  - schedulerName: gpu\n    strategy: stranding\n')).toEqual([
    { schedulerName: 'default-scheduler', strategy: 'pack' },
    gpu,
  ]);
  const spreading = { schedulerName: 'default-scheduler', strategy: 'spread' };
  expect(parseSchedulers(JSON.stringify({ profiles: [gpu, spreading] }))).toEqual([gpu, spreading]);
});

test.each([
  ['', 'expected an object, got nothing'],
  ['profiles: {', 'is not valid YAML: '],
  ['profiles: []', 'profiles: expected at least one profile, got []'],
  ['schedulers: []', 'schedulers: unknown field; expected one of profiles'],
  ['profiles: [spread]', 'profiles[0]: expected an object, got "spread"'],
  [
    'profiles: [{ schedulerName: a, plugins: {} }]',
    'profiles[0].plugins: unknown field; expected one of schedulerName, strategy',
  ],
  [
    'profiles: [{ schedulerName: Fast One, strategy: pack }]',
    'profiles[0].schedulerName: expected a name of lower case letters, digits, "-" and ".", got "Fast One"',
  ],
  [
    'profiles: [{ schedulerName: a, strategy: most }]',
    'profiles[0].strategy: expected one of pack, spread, balanced, stranding, got "most"',
  ],
  [
    'profiles: [{ schedulerName: a, strategy: pack }, { schedulerName: a, strategy: spread }]',
    'profiles[1].schedulerName: a is used twice',
  ],
])('%j is rejected: %s', (text, message) => {
  expect(() => parseSchedulers(text)).toThrow(message);
});

test('an invalid file is a usage error that names the flag and the file', () => {
  const start = (): unknown =>
    parseServerOptions(['--scheduler-config', 'profiles.yaml'], { readFile: () => 'profiles: 1' });
  expect(start).toThrow(UsageError);
  expect(start).toThrow('--scheduler-config profiles.yaml: profiles: expected a list of at most 32 items, got 1');
});
