import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, temporaryDirectory } from '@berth/testing';
import { realWorld, timersOver, withFailureRegistry } from '@berth/world';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import {
  type IdentityProvider,
  openIdentityProvider,
} from '../../../../test/support/control-plane/identity-provider.ts';
import { followIssuerFile } from '../../src/authn/issuer-file.ts';
import { OidcIssuers } from '../../src/authn/oidc.ts';

const log = pino({ level: 'silent' });
const entryOf = ({ source }: IdentityProvider) => ({
  issuer: { ...source, audiences: ['berth'] },
  claimMappings: { username: { claim: 'sub', prefix: '' } },
});
const verdict = async (issuers: OidcIssuers, provider: IdentityProvider) =>
  (await issuers.review(provider.token({ aud: 'berth', sub: 'jane' })))?.kind;

test('an invalid or missing file is reported until it is repaired, and the last valid one applies', async () => {
  using provider = await openIdentityProvider();
  await using directory = await temporaryDirectory('issuers');
  const speed = 200;
  const world = withFailureRegistry({
    ...realWorld,
    clock: { ...realWorld.clock, monotonicMs: () => realWorld.clock.monotonicMs() * speed },
    timers: timersOver((delayMs, run) => realWorld.timers.after(delayMs / speed, run)),
  });
  const head = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AuthenticationConfiguration' };
  const file = { path: join(directory.path, 'issuers'), text: JSON.stringify({ ...head, jwt: [entryOf(provider)] }) };
  const issuers = new OidcIssuers([], { log, world: realWorld });
  using _following = followIssuerFile(file, undefined, issuers, { log, world });
  const reports = (text: RegExp) =>
    eventually(async () => expect(world.failures?.summary('warning') ?? '').toMatch(text), 10);

  writeFileSync(file.path, JSON.stringify({ ...head, jwts: [] }));
  await reports(/cannot reload the authentication configuration .*unknown field "jwts"/);
  rmSync(file.path);
  await reports(/no such file/);
  expect(await verdict(issuers, provider)).toBe('accepted');
  writeFileSync(file.path, JSON.stringify(head));
  await reports(/^$/);
  expect(await verdict(issuers, provider)).toBeUndefined();
});

test('an unreachable issuer does not affect another one', async () => {
  using up = await openIdentityProvider();
  const down = await openIdentityProvider();
  down[Symbol.dispose]();
  const issuers = new OidcIssuers([down, up].map(entryOf), { log, world: realWorld });
  expect(await Promise.all([verdict(issuers, down), verdict(issuers, up)])).toEqual(['rejected', 'accepted']);
});

test('keys from a source that the file no longer names are dropped', async () => {
  using first = await openIdentityProvider();
  using second = await openIdentityProvider(first.source.url);
  const issuers = new OidcIssuers([entryOf(first)], { log, world: realWorld });
  expect(await verdict(issuers, first)).toBe('accepted');
  issuers.replace([entryOf(second)]);
  expect([await verdict(issuers, first), await verdict(issuers, second)]).toEqual(['rejected', 'accepted']);
});
