import { expect, test } from 'vitest';
import { engineSettingsKey, engineSettingsOf } from '../src/index.ts';

const of = (text: string | undefined) =>
  engineSettingsOf(
    { metadata: { annotations: text === undefined ? {} : { [engineSettingsKey('web')]: text } } },
    'web',
  );

test('engine settings without a Kubernetes field are read from a per-container annotation', () => {
  const settings = {
    init: true,
    ulimits: { nofile: { soft: 1024, hard: -1 } },
    fill: ['/data'],
    devices: ['/dev/dri'],
  };
  expect(of(JSON.stringify(settings))).toEqual(settings);
  expect(of(undefined)).toEqual({});
  expect(
    engineSettingsOf({ metadata: { annotations: { [engineSettingsKey('web')]: '{"init": true}' } } }, 'other'),
  ).toEqual({});
});

test.each([
  '',
  '[]',
  'null',
  '{"init": 1}',
  '{"privileged": true}',
  '{"fill": ["data"]}',
  '{"ulimits": {"nofile": 5}}',
  '{"ulimits": {"no file": {"soft": 1, "hard": 1}}}',
])('%s is rejected', (text) => {
  expect(() => of(text)).toThrow('annotation engine.berth.dev/web: must be {"init": true, ');
});
