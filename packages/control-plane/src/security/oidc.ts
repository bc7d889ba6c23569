import { request } from 'node:https';
import { messageOf, type World } from '@berth/world';
import { createRemoteJWKSet, customFetch, decodeJwt, errors, type JWTPayload, jwtVerify } from 'jose';
import type { Logger } from 'pino';
import type { JudgeToken, TokenVerdict } from './account-authentication.ts';
import { groups } from './identity.ts';

/** An identity provider outside of the cluster, in the words of OpenID Connect. */
export interface OidcSettings {
  /** `https://…`, as the tokens say it. */
  readonly issuer: string;
  /** For whom its tokens have to be made. */
  readonly clientId: string;
  readonly usernameClaim: string;
  readonly usernamePrefix: string;
  /** Absent: its users have no groups. */
  readonly groupsClaim?: string;
  readonly groupsPrefix: string;
  /** Claims that a token must have, with their values. */
  readonly requiredClaims: Readonly<Record<string, string>>;
  /** PEM; absent: the authorities that Node trusts. */
  readonly ca?: string;
}

export interface OidcOptions {
  readonly settings: OidcSettings;
  readonly world: Pick<World, 'clock'>;
  readonly log: Pick<Logger, 'warn'>;
}

/** Public keys alone: with a shared secret whoever can verify could also sign. */
const algorithms = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];
const timeoutMs = 5_000;
const answerBytesMax = 1024 * 1024;

/** Users of an identity provider, by its ID tokens. Its keys are asked for when they are first needed, and again when it signs with a new one. */
export function oidcAuthentication({ log, settings, world }: OidcOptions): JudgeToken {
  const fetchPage = (url: string): Promise<Response> => get(url, settings.ca);
  let keys: Promise<ReturnType<typeof createRemoteJWKSet>> | undefined;
  const findKeys = async (): Promise<ReturnType<typeof createRemoteJWKSet>> => {
    const page = await fetchPage(`${settings.issuer.replace(/\/$/, '')}/.well-known/openid-configuration`);
    const { issuer, jwks_uri: address } = (await page.json()) as {
      readonly issuer?: string;
      readonly jwks_uri?: string;
    };
    if (issuer !== settings.issuer) throw new Error(`it calls itself ${JSON.stringify(issuer)}`);
    if (address?.startsWith('https://') !== true) throw new Error(`its jwks_uri is ${JSON.stringify(address)}`);
    return createRemoteJWKSet(new URL(address), { [customFetch]: fetchPage, timeoutDuration: timeoutMs });
  };
  return async (token, audiences = []) => {
    if (issuerOf(token) !== settings.issuer || audiences.length > 0) return undefined;
    try {
      keys ??= findKeys();
      const { payload } = await jwtVerify(token, await keys, {
        algorithms,
        issuer: settings.issuer,
        audience: settings.clientId,
        currentDate: new Date(world.clock.wallMs()),
      });
      return verdictOf(payload, settings);
    } catch (error) {
      if (error instanceof errors.JOSEError && !(error instanceof errors.JWKSTimeout))
        return { kind: 'refused', reason: `this token of ${settings.issuer} is not good: ${error.message}` };
      keys = undefined;
      log.warn({ issuer: settings.issuer }, `the identity provider cannot be asked: ${messageOf(error)}`);
      return { kind: 'refused', reason: `${settings.issuer} cannot be asked for its keys: try again` };
    }
  };
}

function issuerOf(token: string): string | undefined {
  try {
    return decodeJwt(token).iss;
  } catch {
    return undefined;
  }
}

function verdictOf(claims: JWTPayload, settings: OidcSettings): TokenVerdict {
  const { clientId, groupsClaim, groupsPrefix, requiredClaims, usernameClaim, usernamePrefix } = settings;
  const refuse = (reason: string): TokenVerdict => ({ kind: 'refused', reason });
  for (const [name, value] of Object.entries(requiredClaims))
    if (claims[name] !== value) return refuse(`the claim ${name} of this token must be ${JSON.stringify(value)}`);
  const name = claims[usernameClaim];
  if (typeof name !== 'string' || name === '') return refuse(`this token has no claim ${usernameClaim}`);
  // Some providers say it as a text.
  const { email_verified: verified = true } = claims;
  if (usernameClaim === 'email' && verified !== true && verified !== 'true')
    return refuse('the email of this token is not verified');
  const user = usernamePrefix + name;
  // Names of the cluster itself are not given away by others.
  if (isOwn(user)) return refuse(`the user ${JSON.stringify(user)} can only be one of the cluster itself`);
  const own = groupsClaim === undefined ? [] : [claims[groupsClaim] ?? []].flat();
  const named = own.filter((group) => typeof group === 'string').map((group) => groupsPrefix + group);
  const requester = { user, groups: [...named.filter((group) => !isOwn(group)), groups.authenticated] };
  return { kind: 'accepted', requester, audiences: [clientId] };
}

function isOwn(name: string): boolean {
  return name.startsWith('system:');
}

function get(url: string, ca: string | undefined): Promise<Response> {
  const { promise, resolve, reject } = Promise.withResolvers<Response>();
  const signal = AbortSignal.timeout(timeoutMs);
  const call = request(url, { signal, ...(ca === undefined ? {} : { ca }) }, (answer) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    answer.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes > answerBytesMax) call.destroy(new Error(`${url} answers with more than ${answerBytesMax} bytes`));
      else chunks.push(chunk);
    });
    answer.on('error', reject);
    answer.on('end', () => resolve(new Response(Buffer.concat(chunks), { status: answer.statusCode ?? 502 })));
  });
  call.on('error', reject);
  call.end();
  return promise;
}
