import { releaseVersion, versionHeader } from '@berth/api/basics';
import { expect, test } from 'vitest';
import { openServer } from './server-fixture.ts';

test('a command that is too old is refused, and a client that states no version is served', async () => {
  await using server = await openServer();
  const ask = (version?: string) => server.call('GET', '/apis', undefined, version ? { [versionHeader]: version } : {});
  const [unstated, current, old] = [await ask(), await ask(releaseVersion), await ask('0.5.0')];
  expect([unstated.code, current.code, old.code]).toEqual([200, 200, 400]);
  expect(current.headers[versionHeader]).toBe(releaseVersion);
  expect(old.json.message).toContain('this command has the version 0.5.0: upgrade it');
});
