import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { ServiceAccountTokens } from '../../src/authn/service-account-tokens.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';

const claims = { namespace: 'default', serviceaccount: { name: 'web', uid: 'u' } };

test('a cached token is valid only until it expires and while its key is trusted', async () => {
  const world = new FakeWorld();
  const [first, next] = [await generateKeyPair(), await generateKeyPair()];
  let authorities = [first];
  const tokens = new ServiceAccountTokens({ authorities: () => authorities, clusterDomain: 'cluster.local', world });
  const issue = async (lifeSeconds: number) => (await tokens.issue({ claims, audiences: [], lifeSeconds })).token;
  const [short, long] = [await issue(600), await issue(3_600)];
  const areGood = async () =>
    [await tokens.verify(short), await tokens.verify(long)].map((known) => known !== undefined);
  await world.advance(599_000);
  expect(await areGood()).toEqual([true, true]);
  await world.advance(1_000);
  expect(await areGood()).toEqual([false, true]);
  authorities = [next, first];
  expect(await areGood()).toEqual([false, true]);
  authorities = [next];
  expect(await areGood()).toEqual([false, false]);
});

test('the lifetime of a token is capped at a year, and the expiry is reported', async () => {
  const world = new FakeWorld();
  const ca = await generateKeyPair();
  const tokens = new ServiceAccountTokens({ authorities: () => [ca], clusterDomain: 'cluster.local', world });
  const yearSeconds = 365 * 24 * 3_600;
  const { expiresMs, token } = await tokens.issue({ claims, audiences: [], lifeSeconds: yearSeconds + 60 });
  await world.advance(yearSeconds * 1_000);
  expect([expiresMs, await tokens.verify(token)]).toEqual([world.clock.wallMs(), undefined]);
});
