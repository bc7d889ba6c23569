import { createServer, type Server as HttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { realWorld } from '@berth/world';
import { exportJWK, generateKeyPair as generateSigningKey, type JWK, SignJWT } from 'jose';
import { pino } from 'pino';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { ReviewToken } from '../../src/authn/account-authentication.ts';
import { OidcIssuers, type OidcOptions } from '../../src/authn/oidc.ts';
import { flagIssuers, type OidcSettings } from '../../src/authn/oidc-flags.ts';
import { createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';

/** A local identity provider. */
let provider: HttpsServer;
let settings: OidcSettings;
let signing: Awaited<ReturnType<typeof generateSigningKey>>;
let published: JWK;
let older: readonly JWK[];
let isDown: boolean;
let elapsedMs: number;
let warnings: string[];
let reviewToken: ReviewToken;

function oidcAuthentication(options: OidcOptions & { readonly settings: OidcSettings }): ReviewToken {
  const issuers = new OidcIssuers(flagIssuers(options.settings), options);
  return (token) => issuers.review(token);
}

async function useNewKey(kid: string): Promise<void> {
  signing = await generateSigningKey('RS256');
  published = { ...(await exportJWK(signing.publicKey)), kid, alg: 'RS256', use: 'sig' };
}

beforeAll(async () => {
  const ca = await createCertificateAuthority(realWorld);
  const { privateKey: key, publicKey } = await generateKeyPair();
  const cert = await ca.issue({ kind: 'server', name: 'id' }, publicKey, ['localhost']);
  provider = createServer({ key, cert }, ({ url }, answer) => {
    const { issuer } = settings;
    if (isDown) answer.writeHead(503).end();
    else if (url === '/moved') answer.writeHead(302, { location: '/keys' }).end();
    else
      answer.end(
        JSON.stringify(url === '/keys' ? { keys: [...older, published] } : { issuer, jwks_uri: `${issuer}/moved` }),
      );
  }).listen(0, 'localhost');
  await new Promise((resolve) => provider.once('listening', resolve));
  settings = {
    issuer: `https://localhost:${(provider.address() as AddressInfo).port}`,
    clientId: 'berth',
    usernameClaim: 'email',
    usernamePrefix: '',
    groupsClaim: 'groups',
    groupsPrefix: 'id:',
    requiredClaims: { hd: 'example.org' },
    ca: ca.certificate,
  };
});
afterAll(() => void provider.close());
beforeEach(async () => {
  await useNewKey('first');
  [older, isDown, elapsedMs, warnings] = [[], false, 0, []];
  const clock = { wallMs: realWorld.clock.wallMs, monotonicMs: () => elapsedMs };
  reviewToken = oidcAuthentication({
    settings,
    world: { clock },
    log: pino({}, { write: (line) => void warnings.push(line) }),
  });
});

const claims = { email: 'jane@example.org', email_verified: true, groups: ['shop'], hd: 'example.org' };

function tokenWith(more: object = {}, audience = 'berth', ends = '1h'): Promise<string> {
  return new SignJWT({ ...claims, ...more })
    .setProtectedHeader({ alg: 'RS256', kid: published.kid ?? '' })
    .setIssuer(settings.issuer)
    .setAudience(audience)
    .setIssuedAt()
    .setExpirationTime(ends)
    .sign(signing.privateKey);
}

test('a token of the provider identifies the user and their groups', async () => {
  expect(await reviewToken(await tokenWith())).toEqual({
    kind: 'accepted',
    requester: { user: 'jane@example.org', groups: ['id:shop', 'system:authenticated'] },
    audiences: ['berth'],
  });
});

test('tokens of other issuers are ignored', async () => {
  expect(await reviewToken('no token')).toBeUndefined();
  const other = new SignJWT(claims).setProtectedHeader({ alg: 'RS256' }).setIssuer('https://elsewhere.example.org');
  expect(await reviewToken(await other.sign(signing.privateKey))).toBeUndefined();
});

test.each([
  ['for another audience', {}, 'another', '1h', /"aud" claim/],
  ['that has expired', {}, 'berth', '-1h', /"exp" claim/],
  ['without a required claim', { hd: 'elsewhere' }, 'berth', '1h', /the claim hd of this token must be/],
  ['whose email is not verified', { email_verified: false }, 'berth', '1h', /not verified/],
  ['whose email_verified is the string false', { email_verified: 'false' }, 'berth', '1h', /not verified/],
  ['for a reserved system: username', { email: 'system:admin' }, 'berth', '1h', /is reserved for the cluster/],
])('a token %s is rejected', async (_what, more, audience, ends, reason) => {
  expect(await reviewToken(await tokenWith(more, audience, ends))).toMatchObject({
    kind: 'rejected',
    reason: expect.stringMatching(reason),
  });
});

test.each([undefined, 'true'])('an email is accepted when email_verified is %j', async (verified) => {
  expect(await reviewToken(await tokenWith({ email_verified: verified }))).toMatchObject({ kind: 'accepted' });
});

test('a token that is signed with another key is rejected', async () => {
  const { privateKey } = await generateSigningKey('RS256');
  signing = { ...signing, privateKey };
  expect(await reviewToken(await tokenWith())).toMatchObject({ kind: 'rejected' });
});

test('a group from the provider cannot make a user an administrator', async () => {
  const open = oidcAuthentication({
    settings: { ...settings, groupsPrefix: '' },
    world: realWorld,
    log: pino({ level: 'silent' }),
  });
  expect(await open(await tokenWith({ groups: ['system:masters', 'shop'] }))).toMatchObject({
    requester: { groups: ['shop', 'system:authenticated'] },
  });
});

const verdict = async (token: Promise<string>): Promise<string | undefined> => (await reviewToken(await token))?.kind;
const bare = (): SignJWT =>
  new SignJWT(claims).setProtectedHeader({ alg: 'RS256' }).setIssuer(settings.issuer).setAudience('berth');

test('a token must expire, and the clock skew tolerance applies only to nbf', async () => {
  const nowSeconds = Math.floor(Date.now() / 1000);
  expect(await reviewToken(await bare().sign(signing.privateKey))).toMatchObject({
    reason: expect.stringContaining('"exp"'),
  });
  expect(await verdict(tokenWith({}, 'berth', '-2s'))).toBe('rejected');
  expect(await verdict(tokenWith({ nbf: nowSeconds + 200 }))).toBe('accepted');
  expect(await verdict(tokenWith({ nbf: nowSeconds + 600 }))).toBe('rejected');
});

test('a new key is accepted at once, also by a token that does not name it', async () => {
  expect(await verdict(tokenWith())).toBe('accepted');
  older = [published];
  await useNewKey('second');
  expect(await verdict(tokenWith())).toBe('accepted');
  await useNewKey('third');
  expect(await verdict(bare().setExpirationTime('1h').sign(signing.privateKey))).toBe('accepted');
});

test('known keys are kept while the provider is down, and the log says so once', async () => {
  const token = tokenWith();
  expect(await verdict(token)).toBe('accepted');
  [isDown, elapsedMs] = [true, 86_400_000];
  expect(await verdict(token)).toBe('accepted');
  await useNewKey('second');
  expect(await reviewToken(await tokenWith())).toMatchObject({
    reason: expect.stringContaining('cannot fetch the signing keys'),
  });
  expect(warnings).toEqual([expect.stringContaining('responded with status 503')]);
});

test('a key that the provider withdraws stops working after ten minutes', async () => {
  const token = tokenWith();
  expect(await verdict(token)).toBe('accepted');
  await useNewKey('second');
  elapsedMs = 600_000;
  expect(await verdict(token)).toBe('rejected');
});
